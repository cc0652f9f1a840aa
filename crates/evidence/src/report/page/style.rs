//! The report's style sheet, for screen and paper. Cells clip their content, so stacked accents cannot cover neighbouring text.

pub const STYLE: &str = r#"
:root { --ink: #1b222c; --navy: #17335c; --soft: #525c6b; --line: #d3d9e2; --shade: #f0f3f7; --tone: #6b7585; --tint: #fff }
.good { --tone: #1b6e40; --tint: #f1f8f3 } .bad { --tone: #b3261e; --tint: #fdf3f2 } .warn { --tone: #8a5a00; --tint: #fdf8ec }
* { box-sizing: border-box; print-color-adjust: exact }
html { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); background: #fff }
body { margin: 3rem auto; max-width: 62rem; padding: 0 1.2rem; overflow-wrap: anywhere; counter-reset: section }
header { border-top: 6px solid var(--navy); border-bottom: 1px solid var(--navy); padding: 1rem 0 .6rem }
.eyebrow { margin: 0; font-size: .78rem; letter-spacing: .12em; text-transform: uppercase; color: var(--soft) }
h1, h2 { font-family: Georgia, "Times New Roman", serif; color: var(--navy) }
h1 { font-size: 2rem; line-height: 1.2; margin: .2rem 0 .9rem }
h2 { font-size: 1.3rem; margin: 2.2rem 0 .4rem; padding-bottom: .2rem; border-bottom: 1px solid var(--navy) }
h2::before { counter-increment: section; content: counter(section); display: inline-block; min-width: 2.3rem }
h3, h4 { font-size: 1rem; margin: 1.2rem 0 .3rem }
h2, h3, h4, .refs, .refs + p:not(.none), .terms { break-after: avoid }
p { margin: .5rem 0 } a { color: inherit } time { white-space: nowrap } ul { margin: .4rem 0; padding-left: 1.2rem }
.lead, .refs, .note, .none, .details, dt, th, td i { color: var(--soft) }
.refs, .note { font-size: .83rem } .refs { margin: 0 0 .8rem } .refs b { margin-right: .4em } .note { break-before: avoid }
.none { font-style: italic } .zero { color: #7b8594 }
code, pre, kbd { font-family: ui-monospace, "DejaVu Sans Mono", Menlo, Consolas, monospace; font-variant-ligatures: none }
code, kbd { font-size: .86em } kbd { white-space: nowrap }
code, pre { background: var(--shade); border-radius: 3px; white-space: pre-wrap } code { padding: 0 .25em }
code, bdi { direction: ltr; unicode-bidi: isolate }
pre { margin: 0; padding: .5rem .7rem; font-size: .82rem; break-before: avoid }
pre, dd, td, article { overflow: clip }
mark { background: #fff3c4; color: inherit; border: 1px solid #7a5200; border-radius: 3px; padding: 0 .15em; margin: 0 1px;
  font-size: .85em; white-space: nowrap; direction: ltr; unicode-bidi: isolate }
dl { display: grid; grid-template-columns: 7.5rem minmax(0, 1fr); gap: .1rem 1rem; margin: .4rem 0; break-inside: avoid } dd { margin: 0 }
.terms { font-size: .83rem; gap: 0 1rem } .terms dt { font-weight: bold }
.box, article { margin: .8rem 0; padding: .6rem .9rem; border: 1px solid var(--line); border-left: 5px solid var(--tone);
  background: var(--tint); break-inside: avoid }
.claim { border: 1px dashed var(--soft) } q { font-style: italic }
.tiles { display: grid; grid-template-columns: repeat(4, minmax(0, 1fr)); border: solid var(--line); border-width: 1px 0 0 1px;
  margin: 1rem 1px 1rem 0; break-inside: avoid }
.tiles a { padding: .6rem .8rem; border: solid var(--line); border-width: 0 1px 1px 0; font-size: .83rem; color: var(--soft);
  text-decoration: none; overflow-wrap: normal }
.tiles b { display: block; font-size: 1.6rem; line-height: 1.25; color: var(--navy) }
.points { list-style: none; padding: 0; break-inside: avoid } .points a { text-decoration: none }
.points li { display: flex; justify-content: space-between; gap: 1rem; padding: .2rem 0; border-bottom: 1px solid var(--line) }
article p { margin: .15rem 0 } article ul { font-size: .88rem } .sentence { font-size: 1.05rem; font-weight: 600 }
.sentence code { font-weight: normal }
.status { font-size: .78rem; letter-spacing: .06em; text-transform: uppercase; color: var(--soft) }
.status b { margin-left: .5em; padding: .1em .6em; border-radius: 3px; background: var(--tone); color: #fff }
.basis { font-size: .8rem; color: var(--soft); border-top: 1px dashed var(--soft); padding-top: .3rem }
table { width: 100%; border-collapse: collapse; font-size: .85rem; font-variant-numeric: tabular-nums; margin: .3rem 0 .5rem }
th, td { padding: .25rem .7rem .25rem 0; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top; overflow-wrap: normal }
th { vertical-align: bottom; font-size: .76rem; line-height: 1.25; border-bottom-color: var(--ink) }
.n { text-align: right; padding: .25rem 0 .25rem .7rem; width: 4.9rem } td.n { white-space: nowrap }
td code { overflow-wrap: anywhere } tr { break-inside: avoid } .details { display: block }
.log td:nth-child(-n+2) { width: 1%; padding-right: 1.1rem } .log td:nth-child(4) { width: 24% }
.others td { font-style: italic } .total, .others { break-before: avoid }
.total td { font-weight: bold; border-top: 1.5px solid var(--ink); border-bottom: 0 }
@media screen and (max-width: 44rem) {
  body { margin: 1rem auto } dl { display: block } dd { margin-bottom: .3rem } p time, dd time, kbd { white-space: normal }
  table { display: block; overflow-x: auto } td:has(code) { min-width: 13rem } .tiles { grid-template-columns: repeat(2, minmax(0, 1fr)) }
}
@page { size: A4; margin: 18mm 16mm; font: 8pt system-ui, sans-serif; color: #525c6b;
  @bottom-right { content: "Page " counter(page) " of " counter(pages) } }
@media print { html { font-size: 9.5pt } .n { width: 4rem }
  body { margin: 0; padding: 0; max-width: none } a { text-decoration: none } }
"#;
