"""Framing and dissecting packets, at the sizes where the encoding changes."""

import pytest

from locklab.stores.mysql import protocol

EOF, ERROR = protocol.eof_packet(0), protocol.err_packet(1317, "70100", "interrupted")


def test_the_sequence_id_wraps_around():
    framed = protocol.frame_packets([b"a", bytes(0x010203)], 255)
    assert framed[:9] == b"\x01\x00\x00\xffa\x03\x02\x01\x00"


@pytest.mark.parametrize("columns", [1, 251])
@pytest.mark.parametrize("rows", [0, 2])
def test_only_a_complete_result_set_has_rows(columns, rows):
    start = (protocol.lenenc_int(columns), *[b"\x03def"] * columns, EOF, *[b"\x011"] * rows)
    assert protocol.count_rows((*start, EOF)) == rows
    assert protocol.count_rows((*start, ERROR)) is None
    assert protocol.count_rows((protocol.ok_packet(0),)) is None
