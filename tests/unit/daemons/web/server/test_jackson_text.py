"""The layout of JSON in Hadoop's pages. The expected text is from a NameNode of Hadoop 3.4.1."""

from __future__ import annotations

import json

from hdfsd.daemons.web.server.jackson_text import (
    STEP_ITEMS,
    LongText,
    encoded_part,
    json_text,
    object_text,
)
from tests.support.steps import counted

MEMORY = """{
  "beans" : [ {
    "name" : "java.lang:type=Memory",
    "Verbose" : false,
    "HeapMemoryUsage" : {
      "committed" : 383254528,
      "max" : -1
    },
    "Ids" : [ 1, 2 ],
    "None" : [ ],
    "Percent" : 1.0E-4,
    "SlowDisksReport" : null
  }, {
    "name" : "b"
  } ]
}"""


def test_layout() -> None:
    bean = {
        "name": "java.lang:type=Memory",
        "Verbose": False,
        "HeapMemoryUsage": {"committed": 383254528, "max": -1},
        "Ids": (1, 2),
        "None": [],
        "Percent": 0.0001,
        "SlowDisksReport": None,
    }
    assert json_text({"beans": [bean, {"name": "b"}]}) == MEMORY
    assert json_text({}) == "{ }"


def test_text_of_users_stays_text() -> None:
    value = {'"k\n': ['</script>"\\\u2028é\x00']}
    assert json.loads(json_text(value)) == value


def test_long_arrays_are_written_in_steps() -> None:
    bean = {"name": "b", "Snapshots": [{"id": number} for number in range(2 * STEP_ITEMS)]}
    text, steps = counted(object_text(bean, 1))
    assert (text, steps) == (json_text(bean, 1), 2)


def test_long_texts_are_encoded_before() -> None:
    parts = ['{"a":', '"é\n"}']
    long = LongText.of(parts, [encoded_part(part) for part in parts])
    assert long == "".join(parts)
    assert json_text({"LiveNodes": long}) == json_text({"LiveNodes": str("".join(parts))})
