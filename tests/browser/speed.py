"""Measure widget latency in a real JupyterLab. `benchmarks/browser.py` runs this module.

Its name has no test_ prefix, because timings depend on the machine and are not asserted.
"""

import json
import statistics

import pytest

from tests.browser.helpers import notebook
from tests.browser.test_stepper import SCHEDULER, button

#: Measures the time from a click or keystroke until the page has been repainted.
TIMED = """() => {
    window.drawn = [];
    const report = document.querySelectorAll('.jp-OutputArea-output .widget-html-content');
    const last = [...report].findLast(each => each.checkVisibility());
    let pressed = 0;
    const start = () => { pressed = performance.now(); };
    addEventListener('mousedown', start, true);
    addEventListener('keydown', start, true);
    new MutationObserver(() => requestAnimationFrame(() => setTimeout(() => {
        if (pressed) window.drawn.push(performance.now() - pressed);
        pressed = 0;
    }, 0))).observe(last, {childList: true, subtree: true, characterData: true});
}"""
#: Records the kernel's wall-clock time and CPU time for each click.
KERNEL = """
import time
from labkit import stepper as view
plain = view._View._apply


def timed(self, change):
    begin, cpu = time.perf_counter(), time.process_time()
    plain(self, change)
    with open({path!r}, "a") as file:
        print(time.perf_counter() - begin, time.process_time() - cpu, file=file)


view._View._apply = timed
"""
SLIDERS = """
import time
import ipywidgets as widgets
from labkit import lease_sliders
from labkit.sliders import _render_picture

sliders = lease_sliders(ttl_ms=300, pause_ms=600, work_ms=200, workers=3)
kernel_ms, draw = [], sliders._refresh

def timed(change):
    _render_picture.cache_clear()  # every picture is drawn, as for a reader who sees it first
    began = time.perf_counter()
    draw(change)
    kernel_ms.append((time.perf_counter() - began) * 1000)

for slider in sliders.sliders.values():
    slider.unobserve_all("value")
    slider.observe(timed, "value")
report, shown = widgets.Button(description="Kernel times"), widgets.HTML()
report.on_click(lambda _: setattr(shown, "value", f"<code>{kernel_ms}</code>"))
floor, text = widgets.IntSlider(50, continuous_update=False), widgets.HTML("<i>floor</i>")
floor.observe(lambda change: setattr(text, "value", f"<i>{change['new']}</i>"), "value")
widgets.VBox([sliders, report, shown, floor, text])
"""
# Measures the time from a keystroke to the first frame after the output changes.
MEASURE = """async ([handle, inside]) => {
    const shown = inside.closest('.widget-html-content');
    const times = [];
    for (let n = 0; n < 45; n++) {
        handle.focus();
        const key = n % 30 < 15 ? 'ArrowRight' : 'ArrowLeft';
        times.push(await new Promise(done => {
            const began = performance.now();
            const seen = new MutationObserver(() => {
                seen.disconnect();
                requestAnimationFrame(() => setTimeout(() => done(performance.now() - began), 0));
            });
            seen.observe(shown, {childList: true, subtree: true, characterData: true});
            handle.dispatchEvent(new KeyboardEvent('keydown', {key, bubbles: true}));
        }));
        await new Promise(done => setTimeout(done, 150));
    }
    return times;
}"""


@pytest.mark.parametrize("present", [False, True])
def test_a_click_on_the_stepper(open_notebook, tmp_path, present):
    path = tmp_path / "kernel.txt"
    widget = SCHEDULER.format(settings=f", present={present}")
    opened = open_notebook(notebook(tmp_path, KERNEL.format(path=str(path)), widget))
    opened.page.set_default_timeout(30_000)
    opened.page.get_by_role("button", name="Undo").wait_for()
    opened.page.evaluate(TIMED)
    for _ in range(9):
        for name in ("A: ", "B: ", "Undo", "Redo", "Restart"):
            before = opened.page.evaluate("window.drawn.length")
            button(opened, name).click()
            opened.page.wait_for_function("n => window.drawn.length > n", arg=before)
    kernel = [[1000 * float(word) for word in line.split()] for line in path.open()]
    report("drawn after", opened.page.evaluate("window.drawn"))
    report("in the kernel, clock", [clock for clock, _ in kernel])
    report("in the kernel, processor", [cpu for _, cpu in kernel])


def test_a_key_on_the_sliders(open_notebook, tmp_path):
    page = open_notebook(notebook(tmp_path, SLIDERS)).page
    page.locator("p", has_text="A still writes at 800 ms").wait_for()
    handles = page.locator(".widget-slider .noUi-handle")
    # A text-only slider is the baseline, so the difference is the cost of the picture.
    report("text alone", measure(page, handles.last, page.locator(".widget-html-content i")))
    report("drawn after", measure(page, handles.first, page.locator(".widget-html-content svg")))
    page.get_by_role("button", name="Kernel times").click()
    report("in the kernel", json.loads(page.locator(".widget-html code").inner_text())[-40:])


def measure(page, handle, inside):
    """Milliseconds, one for each change; the first ones warm up."""
    handles = [handle.element_handle(), inside.element_handle()]
    return page.evaluate(MEASURE, handles)[5:]


def report(name, times):
    p50, p95 = statistics.median(times), statistics.quantiles(times, n=20)[-1]
    print(f"\n{name}: p50 {p50:.1f} ms, p95 {p95:.1f} ms, n {len(times)}")
