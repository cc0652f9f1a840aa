//! The page's style sheet, for screen and paper. Boxes clip their content, so stacked accents cannot cover neighbouring text.

pub const STYLE: &str = r#"
:root { --ink: #1b222c; --soft: #525c6b; --line: #c9d0da; --shade: #eef1f5; --tone: #6b7585 }
.good { --tone: #1d7a46 } .bad { --tone: #b3261e } .people { --tone: #a36a00 }
* { box-sizing: border-box; print-color-adjust: exact }
html { font: 16px/1.5 system-ui, sans-serif; color: var(--ink); background: #fff }
body { margin: 2.5rem auto; max-width: 56rem; padding: 0 1rem; overflow-wrap: anywhere }
h1 { font-size: 1.7rem; line-height: 1.3; margin: 0 0 .3rem }
h2 { font-size: 1.2rem; margin: 2rem 0 .7rem; padding-bottom: .2rem; border-bottom: 1px solid var(--line) }
h3 { font-size: 1rem; margin: 0 0 .3rem }
h4, h5 { font-size: .88rem; margin: .6rem 0 .2rem } h5 { font-weight: normal; color: var(--soft) }
h1, h2, h3, h4, h5, .when { break-after: avoid }
p { margin: .5rem 0 } a { color: inherit } time { white-space: nowrap }
small, .when, .lead, dt, th, summary { color: var(--soft) } small, .when { font-size: .82rem } .when { margin: 0 }
code, pre, kbd { font-family: ui-monospace, "DejaVu Sans Mono", Menlo, Consolas, monospace; font-variant-ligatures: none }
code, kbd { font-size: .88em } kbd { white-space: nowrap }
code, pre { background: var(--shade); border-radius: 3px; white-space: pre-wrap } code { padding: 0 .25em }
code, bdi { direction: ltr; unicode-bidi: isolate }
pre { margin: 0; padding: .5rem .7rem; font-size: .82rem; line-height: 1.4 }
pre, dd, td, h3 { overflow: clip }
mark { background: #fff3c4; color: inherit; border: 1px solid #7a5200; border-radius: 3px; padding: 0 .15em; margin: 0 1px;
  font-size: .85em; white-space: nowrap; direction: ltr; unicode-bidi: isolate }
dl { display: grid; grid-template-columns: 10.5rem minmax(0, 1fr); gap: .15rem 1rem; margin: .4rem 0 } dd { margin: 0 }
.box { margin: 1rem 0; padding: .6rem .9rem; border: 1px solid var(--tone); border-left-width: 5px; break-inside: avoid }
.claim { border: 1px dashed var(--soft) } q { font-style: italic } dt, dd { break-inside: avoid }
.absent { margin: 0 0 .2rem; padding: .4rem .7rem; border: 1px dashed var(--soft); font-size: .9rem; break-inside: avoid }
.absent small { display: block }
table { width: 100%; border-collapse: collapse; font-size: .88rem }
th, td { padding: .3rem .8rem .3rem 0; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top; overflow-wrap: normal }
td code { overflow-wrap: anywhere } td:has(code) { min-width: 16rem } tr { break-inside: avoid }
article { margin: 0 0 1.1rem; padding: .1rem 0 .1rem .9rem; border-left: 4px solid var(--tone); break-inside: avoid }
article > header { break-inside: avoid } article dl { font-size: .9rem; gap: 0 1rem }
details { margin-top: .3rem; font-size: .82rem } summary { cursor: pointer }
@media screen and (max-width: 40rem) {
  dl { display: block } dd { margin-bottom: .3rem } time, kbd { white-space: normal } table { display: block; overflow-x: auto }
}
@page { margin: 18mm; @bottom-right { content: "Page " counter(page) " of " counter(pages); font: 8pt system-ui, sans-serif } }
@media print { html { font-size: 10pt } body { margin: 0; padding: 0; max-width: none } details { display: none } a { text-decoration: none } }
"#;
