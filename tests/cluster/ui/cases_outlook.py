"""The page's figures of disks and vacuum."""
from harness import check, scenario

DRAWN = """import("./ui/outlook.js").then(({ outlookRows }) => {
    const rows = document.createElement("dl");
    rows.append(...outlookRows({ disks: [{ name: "data", total_bytes: 4096, free_bytes: 1024,
        full_in_s: 3 * 86400, trend: [4096, 2048, 1024], trend_step_s: 3600 }] }));
    return [rows.textContent, rows.querySelector("polyline").getAttribute("points")];
})"""


@scenario
def disks_and_vacuum_have_a_trend_and_unmeasured_figures_are_unknown(run):
    page = run.open(run.shared()[0])
    page.wait_text("#outlook", "0% used", 120)
    page.wait_text("#outlook", "free of")
    text, points = page.js(DRAWN)
    check(points == "0,1 50,11 100,16", points)
    check("full in 3 days" in text and text.count("not known") == 3, text)
