"""Bring the generated pages of the reference up to date."""

from docs.generate import REFERENCE, SECTIONS, render_page

for section, name in SECTIONS.items():
    (REFERENCE / name).write_text(render_page(section), encoding="utf-8")
