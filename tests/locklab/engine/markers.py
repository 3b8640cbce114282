"""Markers that several engine test modules share."""

import pytest

from locklab.engine.reduction import bytecode

#: For a test that asserts that an optimization takes effect.
needs_bytecode_analysis = pytest.mark.skipif(
    not bytecode.is_supported(), reason="the bytecode optimizations are off on this Python"
)
