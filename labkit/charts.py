"""A Matplotlib chart with a text equivalent."""

import io
from typing import Any

#: Okabe-Ito colours that are dark enough for lines and text on white.
BLUE, ORANGE = "#0072B2", "#D55E00"


class Chart:
    """A rendered figure and its text equivalent, which the notebook tests compare.

    Attributes:
        png: the image, on an opaque white background so that it is legible in dark themes.
        text: the plotted data as plain text.
    """

    def __init__(self, figure: Any, text: str) -> None:
        buffer = io.BytesIO()
        # No "Software" entry: it would change with every version of matplotlib.
        figure.savefig(buffer, format="png", metadata={"Software": None}, facecolor="white")
        self.png = buffer.getvalue()
        self.text = text

    def _repr_mimebundle_(self, **_: Any) -> dict[str, Any]:
        return {"text/plain": self.text, "image/png": self.png}

    def __repr__(self) -> str:
        return self.text
