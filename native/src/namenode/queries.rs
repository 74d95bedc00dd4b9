//! Finds the functions in Python that reads call.

use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;

/// Returns the module with the parts of reads that Python computes.
pub fn rules(py: Python<'_>) -> PyResult<&Bound<'_, PyModule>> {
    static MODULE: PyOnceLock<Py<PyModule>> = PyOnceLock::new();
    let import = || py.import("hdfsd.namenode.namespace.query.native_queries").map(Bound::unbind);
    Ok(MODULE.get_or_try_init(py, import)?.bind(py))
}
