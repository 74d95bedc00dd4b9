//! Short forms for work with Python's objects. Names are interned once.

use pyo3::prelude::*;

pub type Object<'py> = Bound<'py, PyAny>;

/// `attr!(ns.blocks.ids)` is Python's `ns.blocks.ids`.
macro_rules! attr {
    ($object:ident $(. $name:ident)+) => {
        $object$(.getattr(pyo3::intern!($object.py(), stringify!($name)))?)+
    };
}

/// `call!(rows, insert(at, row))` is Python's `rows.insert(at, row)`.
macro_rules! call {
    ($object:expr, $method:ident($($argument:expr),*)) => {{
        let object = &$object;
        object.call_method1(pyo3::intern!(object.py(), stringify!($method)), ($($argument,)*))?
    }};
}

pub(crate) use {attr, call};
