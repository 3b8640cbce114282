"""Recognize time units, and judge from a column's name whether it contains durations.

The word lists cover several languages. They need not be complete, because the callers ask the user
to confirm a column or a unit that is not recognized.
"""

import re
from collections.abc import Iterable

from lockcourse.ttl.files.text import UNDECODED

#: The accepted values of `unit=`, with their lengths in milliseconds.
UNITS = {
    "us": 0.001,
    "µs": 0.001,
    "ms": 1.0,
    "s": 1_000.0,
    "sec": 1_000.0,
    "min": 60_000.0,
    "ns": 1e-6,
    "mm:ss": 1_000.0,
    "hh:mm": 60_000.0,
}


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


_SPELLINGS = {
    "ns": "ns nsec nsecs nano nanos nanosecond nanoseconds nanosekunde nanosekunden",
    "us": "us µs usec usecs µsec µsecs micro micros microsecond microseconds mikrosekunde "
    "mikrosekunden microseconde microsecondes microsegundo microsegundos microsecondi",
    "ms": "ms msec msecs msek milli millis millisec millisecs millisecond milliseconds "
    "millisekunde millisekunden milliseconde milliseconden millisecondes milisegundo "
    "milisegundos millisegundos milissegundo milissegundos millisecondo millisecondi "
    "millisekunder milisekundy milisekund мс миллисекунд миллисекунды ミリ秒 毫秒",
    "s": "s sec secs second seconds sek sekunde sekunden seconde seconden secondes seg segs "
    "segundo segundos secondo secondi sekund sekunder sekundy sekundach saniye sn с сек "
    "секунд секунды секунда 秒",
    "min": "min mins mn minute minutes minuten minuto minutos minuti minut minuter minutter minuty "
    "dakika dk мин минут минуты 分",
    "h": "h hr hrs hour hours std stunde stunden heure heures hora horas ora ore uur uren timer "
    "timmar godz godzin ч час часов 時間",
}
_BASE_UNIT_MS = {
    "ns": 1e-6,
    "us": 0.001,
    "ms": 1.0,
    "s": 1_000.0,
    "min": 60_000.0,
    "h": 3_600_000.0,
}
#: The unit suffixes that may follow a number, with their lengths in milliseconds.
SUFFIX_MS = {
    word: _BASE_UNIT_MS[unit] for unit, words in _SPELLINGS.items() for word in words.split()
}
SUFFIX_MS["m"] = 60_000.0

_UNIT_OF = {word: unit for unit, words in _SPELLINGS.items() for word in words.split()}
#: Words with other meanings, such as "min" for minimum. They are units only at the end of a name.
_AMBIGUOUS_UNITS = _words("""s h с ч us min mn micro milli nano second std ora ore hora timer
    sn dk seg 分 時間""")

_DURATION_WORDS = _words("""
    duration durations took takes taken elapsed runtime runtimes latency response processing
    execution exec wall real lasted length lasts
    dauer dauern laufzeit laufzeiten antwortzeit gesamtdauer gesamtzeit rechenzeit
    durée duree durées durees duración duracion duraciones tardó tardo
    duração duracao durações duracoes durata durate duur looptijd
    trwania varighed varighet varaktighet süre kesto trvání doba
    длительность продолжительность 耗时 所要時間
""")
#: Words that can mean either a point in time or a duration.
_TIME_WORDS = _words("""time times zeit zeiten temps tiempo tiempos tempo tempos tijd czas tid
    aika время 時間""")
_NON_DURATION_WORDS = _words("""
    id ids uuid nr no num number nummer numéro numero número row line index idx key pid tid port
    status state code http exit result attempt attempts try tries retry retries versuch versuche
    count counts anzahl hits calls rows items jobs requests ops rate throughput size bytes kb mb gb
    memory mem ram speicher cpu percent prozent pct load
    start started starts begin began beginn end ended ends ende finish finished stop stopped
    timestamp stamp date datum fecha data zeitpunkt uhrzeit zeitstempel horodatage at created
    queued reserved epoch unix
    wait waited waiting wartezeit warten delay delayed queue timeout timeouts ttl limit deadline
    budget order customer kunde user amount price betrag version year jahr week woche month monat
    avg average mean mittel mittelwert durchschnitt moyenne promedio media média mediana median
    max maximum min minimum stddev deviation p50 p75 p90 p95 p99 p999 sum summe
""")
_SUMMARY_WORDS = _words("""avg average mean mittel mittelwert durchschnitt moyenne promedio
    media média max maximum stddev""")
#: Words that name the count column of a frequency table.
COUNT_WORDS = _words("count counts anzahl calls hits frequency häufigkeit fréquence frecuencia n")
#: Known words by their spelling with "?" for each letter outside ASCII, such as b"dur?e".
_BY_ASCII_SPELLING = {
    word.encode("ascii", "replace"): word
    for word in sorted({*_UNIT_OF, *_DURATION_WORDS, *_NON_DURATION_WORDS, *COUNT_WORDS})
    if re.search("[a-z]", word)
}
_WORD = re.compile(rf"p\d+|(?:[^\W\d_]|{UNDECODED.pattern})+|%|#")
_AMOUNT = re.compile(r"(?<![^\W_])\d[\d.,]*[ \u00a0]*[^\W\d_]+")
_CLOCK_FORMATS = {
    "mmss": "mm:ss",
    "minsec": "mm:ss",
    "mins": "mm:ss",
    "hhmm": "hh:mm",
    "hmm": "hh:mm",
    "hmin": "hh:mm",
}


def split_words(name: str) -> list[str]:
    """Split a name such as "durationMs", "duration_ms" or "Duration [ms]" into lowercase words.

    A byte that could not be decoded counts as a letter, or "µs" and "unités" would end in the word
    "s". A known word is recognized in spite of it, so that no other column is selected instead.
    """
    name = re.sub(r"(?<=[a-zäöüé\d])(?=[A-ZÄÖÜ])", " ", name.replace("μ", "µ"))
    return [
        _BY_ASCII_SPELLING.get(word.encode("ascii", "replace"), word)
        if UNDECODED.search(word)
        else word
        for word in _WORD.findall(name.casefold().replace("μ", "µ"))
    ]


def detect_unit(name: str) -> str | None:
    """Return the unit in a column name as a key of `UNIT_MS`, or None if it is unclear."""
    name = _AMOUNT.sub(" ", name)  # "runs over 5 seconds" does not give the column's unit
    bracket = re.search(r"[(\[{<]([^)\]}>]*)[)\]}>]\W*$", name.strip())
    if bracket and ":" in bracket[1]:
        return _CLOCK_FORMATS.get("".join(split_words(bracket[1])))
    if bracket and re.search(r"\d", bracket[1]):
        return None  # "[1/100 s]"
    words = split_words(bracket[1] if bracket else name)
    units = {_UNIT_OF[word] for word in words if word in _UNIT_OF and word not in _AMBIGUOUS_UNITS}
    if not units and words and words[-1] in _UNIT_OF:
        units = {_UNIT_OF[words[-1]]}
    if not units and bracket:  # "duration_s (worker)"
        return detect_unit(name.strip()[: bracket.start()])
    return units.pop() if len(units) == 1 else None


def has_ambiguous_min(name: str) -> bool:
    """Whether a trailing "min" could mean minimum. "(min)" and "in min" mean minutes."""
    words = split_words(re.sub(r"[(\[{<].*", "", name))
    if words[-1:] != ["min"] or words[-2:] == ["in", "min"]:
        return False
    return sum(_UNIT_OF.get(word) == "min" for word in split_words(name)) == 1


UNIT_MS = _BASE_UNIT_MS | UNITS


UNLIKELY, UNKNOWN, POSSIBLE, LIKELY = range(-1, 3)  #: the results of `duration_score`


def duration_score(name: str, summary: bool = False) -> int:
    """Score how likely a column is to contain durations, judging by its name.

    Args:
        summary: whether the table has aggregate columns, in which case "min" means minimum.
    """
    words = split_words(name)
    minutes = words[-1:] == ["min"] and len(words) > 1 and not summary
    if _NON_DURATION_WORDS & {*(words[:-1] if minutes else words)}:
        return UNLIKELY
    # The regular expressions match the ends of German and Dutch compound words.
    if (
        detect_unit(name)
        or _DURATION_WORDS & {*words}
        or re.search(r"(dauer|laufzeit|duur)\b", name.lower())
    ):
        return LIKELY
    if _TIME_WORDS & {*words} or re.search(r"(zeit|tijd)\b", name.lower()):
        return POSSIBLE
    return UNKNOWN


def is_summary(names: Iterable[str]) -> bool:
    """Whether any column name indicates an aggregate, such as a mean or a maximum."""
    return any(_SUMMARY_WORDS & {*split_words(name)} for name in names)
