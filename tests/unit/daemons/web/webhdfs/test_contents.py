"""Uploads whose client goes away."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import cast

import pytest

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.base.ports.http import DirectBody
from hdfsd.client.gateway.async_writer import AsyncWriter
from hdfsd.daemons.web.webhdfs.contents import receive
from tests.unit.daemons.web.webhdfs.requests import request


class Writer:
    abandoned = False

    async def abandon(self) -> None:
        self.abandoned = True


def test_a_client_that_has_gone_before_its_data_leaves_no_open_file() -> None:
    async def no_body() -> DirectBody | None:
        raise OutcomeUnknown("the body was cut")

    writer = Writer()
    asked = replace(request("PUT /f?op=CREATE"), take_body=no_body)
    with pytest.raises(OutcomeUnknown):
        asyncio.run(receive(asked, cast(AsyncWriter, writer)))
    assert writer.abandoned
