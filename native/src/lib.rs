//! `hdfsd.base._native`: the optional extension. Everything here has a twin in Python, which
//! defines the behaviour (docs/NATIVE.md).

use pyo3::exceptions::PyImportError;
use pyo3::prelude::*;

#[pymodule(gil_used = true)]
fn _native(module: &Bound<PyModule>) -> PyResult<()> {
    if std::env::var_os("HDFSD_NATIVE").is_some_and(|value| value == "0") {
        return Err(PyImportError::new_err("HDFSD_NATIVE=0 turns it off"));
    }
    module.add("VERSION", env!("CARGO_PKG_VERSION"))?;
    Ok(())
}
