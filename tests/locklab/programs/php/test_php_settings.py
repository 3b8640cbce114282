"""PHP workers share compiled code, but never run a stale copy."""

import os

import pytest

from locklab import process, replay

pytestmark = pytest.mark.needs("php")

WORKER = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_SOCKET'));
$generated = __DIR__ . '/' . getmypid() . '.php';
foreach ([1, 2] as $version) {
    file_put_contents($generated, "<?php return $version;");
    $loaded = require $generated;
}
$cached = glob(ini_get('opcache.file_cache') . '/*' . __FILE__ . '.bin');
$redis->mset(['loaded' => $loaded, 'cached' => count($cached)]);
"""


@pytest.mark.parametrize(
    ("start", "real_time"), [("2002-01-01", False), ("2037-01-01", False), (None, True)]
)
def test_only_settled_files_are_cached_whatever_the_clock(tmp_path, start, real_time, monkeypatch):
    monkeypatch.setattr("locklab.programs.php.php_settings._READ_ONLY_RUNS", 0)
    script = tmp_path / "worker.php"
    script.write_text(WORKER)
    os.utime(script, (1_500_000_000, 1_500_000_000))
    trace = replay(process(["php", str(script)], real_time=real_time), "A B", start=start)
    assert "MSET loaded 2 cached 1" in str(trace)
