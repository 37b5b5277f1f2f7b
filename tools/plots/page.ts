import type { Chart } from './chart.ts'

/** A chart with its title, key and caption. */
export interface Page {
  readonly title: string
  readonly key: readonly Entry[]
  readonly chart: Chart
  readonly caption: readonly string[]
}

/** A colour and its meaning. */
interface Entry {
  readonly name: string
  readonly colour: string
}

const WIDTH = 800
const MARGIN = 16
const HEAD = 64
const LINE = 16

/**
 * Follows the reader's light or dark mode, and draws its own background in case the page around it does
 * not.
 */
const STYLE = `
svg { color: #1f2328 }
.environment { fill: #ffffff }
@media (prefers-color-scheme: dark) {
  svg { color: #e6edf3 }
  .environment { fill: #0d1117 }
}
`

/** Renders a page as SVG. The same page always gives the same text. */
export function svg({ title, key, chart, caption }: Page): string {
  const foot = HEAD + chart.height
  const whole = foot + LINE * (caption.length + 1)
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${whole}" font-family="system-ui, sans-serif" font-size="12" fill="currentColor">`,
    `<title>${escaped(title)}</title>`,
    `<style>${STYLE}</style>`,
    `<rect class="environment" width="${WIDTH}" height="${whole}"/>`,
    `<text x="${MARGIN}" y="24" font-size="16" font-weight="bold">${escaped(title)}</text>`,
    `<text x="${MARGIN}" y="46">${key.map(entry).join('')}</text>`,
    chart.draw(MARGIN, HEAD, WIDTH - 2 * MARGIN),
    ...caption.map(
      (line, i) =>
        `<text x="${MARGIN}" y="${foot + LINE * (i + 1)}" font-size="11" opacity="0.75">${escaped(line)}</text>`,
    ),
    '</svg>',
    '',
  ].join('\n')
}

const entry = ({ name, colour }: Entry, i: number): string =>
  `<tspan fill="${colour}" font-weight="bold"${i === 0 ? '' : ' dx="18"'}>● ${escaped(name)}</tspan>`

const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
