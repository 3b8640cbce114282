"""`decode_text` relies on `json.detect_encoding`, which Python does not document."""

import pytest

from locklab.engine.model.reading import decode_text


@pytest.mark.parametrize("text", ["", "7", "took (µs)\r\n350", "耗时 \ufffd 🔒"])
@pytest.mark.parametrize(
    ("mark", "encoding"),
    [("", "utf-8"), ("\ufeff", "utf-8"), ("\ufeff", "utf-16-le"), ("\ufeff", "utf-16-be")],
)
def test_text_is_decoded_without_its_byte_order_mark(text: str, mark: str, encoding: str) -> None:
    assert decode_text((mark + text).encode(encoding)) == text


def test_another_encoding_is_never_guessed() -> None:
    with pytest.raises(UnicodeDecodeError):
        decode_text(b"350 \xb5s")
    assert decode_text(b"350 \xb5s", "surrogateescape") == "350 \udcb5s"
