"""A notebook that has never been run."""

import json


def strip_outputs(notebook: str) -> str:
    """Return a notebook's JSON without outputs or execution counts."""
    content = json.loads(notebook)
    for cell in content["cells"]:
        if cell["cell_type"] == "code":
            cell["outputs"], cell["execution_count"] = [], None
    return json.dumps(content, indent=1, ensure_ascii=False, sort_keys=True) + "\n"
