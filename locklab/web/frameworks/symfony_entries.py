"""Read the two times that Symfony Cache packs into an entry that expires.

`$cache->get()` stores the expiry and how long the computation took, so that it can recompute the
value early. As bytes, they would make equal values differ after any pause. As text, they are
compared like other times, and the rest of the entry is still compared as data.

The layouts are those of Symfony 6.1 and later, in `Traits/ValueWrapper.php` and
`Marshaller/TagAwareMarshaller.php`.
"""

import re

from locklab.engine.model.conventions import CacheEntry

#: The Unix times from which the two layouts count the expiry.
_WRAPPED_EPOCH_S, _TAG_AWARE_EPOCH_S = 1_648_206_727, 1_527_506_807
#: An object of the class "\xa9", from serialize() or igbinary. Its first key holds the times.
_WRAPPED = re.compile(
    rb'O:1:"\xa9":\d+:\{s:6:"(.{6})";(.*)\}|\0\0\0\x02\x17\x01\xa9\x14.\x11\x06(.{6})(.*)',
    re.DOTALL,
)
#: An entry of RedisTagAwareAdapter: the times, and then the tags and the value.
_TAG_AWARE = re.compile(rb"\x9d(?!\0{8})(.{4})(\0.{3})_(.*)", re.DOTALL)


def read_entry(entry: bytes) -> CacheEntry | None:
    r"""Unpack an entry's value and tags, and its times. Return None for any other data.

    >>> read_entry(b'O:1:"\xa9":1:{s:6:"\x89#\x18\x07@\x1d";i:30;}').readable
    b'i:30; (expires at 1767229200 in Symfony Cache, computed in 1 ms)'
    """
    if match := _WRAPPED.fullmatch(entry):
        times, contents = (group for group in match.groups() if group is not None)
        expiry_s = _WRAPPED_EPOCH_S + int.from_bytes(times[:4], "little")
        packed = int.from_bytes(times[4:], "big")
        # From the highest bit: whether tags follow, ten bits of mantissa, and five of exponent.
        computation_ms = ((packed & 0x7FE0) << 16 >> (packed & 0x1F)) - 1
        has_tag_versions = bool(packed & 0x8000)
    elif match := _TAG_AWARE.fullmatch(entry):
        expiry_s = _TAG_AWARE_EPOCH_S + int.from_bytes(match[1], "little")
        computation_ms, contents = int.from_bytes(match[2], "big"), match[3]
        has_tag_versions = False
    else:
        return None
    note = f" (expires at {expiry_s} in Symfony Cache, computed in {computation_ms} ms)"
    return CacheEntry(contents + note.encode(), computation_ms, has_tag_versions)
