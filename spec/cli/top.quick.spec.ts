import { describe, expect, it } from 'vitest'
import { styled, textOf } from '../../cli/terminal.ts'
import { frameOf } from '../../cli/cluster/top/frame.ts'
import { DAY, members, Story } from '../extensions/admin/overview/story.ts'

const linesOf = (story: Story, size = { columns: 80, rows: 24 }): string[] =>
  frameOf(story.view(), size).map((line) => textOf(line).trimEnd())

const lineOf = (story: Story, start: string) =>
  linesOf(story).findLast((it) => it.startsWith(start))

describe('rxraft top', () => {
  it('begins with the headline, the sentence and the capsule of the dashboard', () => {
    expect(linesOf(new Story().led('b', 12, 3 * DAY)).slice(0, 3)).toEqual([
      'Healthy. One server to spare.',
      'b has led for 3 days, in term 12.',
      '( ● b ● a ) ● c  any one may fail',
    ])
  })

  it('draws the commits of each second as a bar, and as a marble on each line', () => {
    const story = new Story().led('b', 12, DAY)
    for (const [index, count] of [
      [107, 100],
      [157, 50],
    ] as const) {
      const commits = [{ at: story.now, index, count, term: 12, bytes: 1 }]
      for (const id of 'abc') story.report(id, { commits, facts: { appliedIndex: index } })
      story.wait(2_000)
    }
    expect(lineOf(story, 'Commits')).toContain('█ ▄')
    expect(lineOf(story, 'b leads')).toMatch(/━●━●━━$/)
    expect(lineOf(story, 'a follows')).toMatch(/─•─•── {2}in step$/)
  })

  it('ends the line of a server that does not answer with a cross', () => {
    const story = new Story().led('b', 12, DAY).lost('c').wait(5_000)
    expect(lineOf(story, 'c no answer')).toMatch(/──✕ {7}down, 5 s$/)
    expect(linesOf(story)).toContain('( ● b ● a ) ○ c  both are needed')
  })

  it('fits an outage into a small terminal', () => {
    const story = new Story().led('b', 12, DAY).lost('b').lost('c').wait(9_000)
    const lines = linesOf(story, { columns: 64, rows: 11 })
    expect(lines[0]).toBe('No majority. Writes are refused.')
    expect(lines).toHaveLength(11)
    expect(lines.filter(({ length }) => length > 64)).toEqual([])
  })

  it('shows control characters in the name of a server as text', () => {
    const view = new Story(members('a', '\x1b[2J')).led('\x1b[2J', 1, DAY).view()
    const text = frameOf(view, { columns: 80, rows: 24 }).map(styled).join('\n')
    expect(text).toContain(String.raw`\x1b[2J`)
    expect(text).not.toContain('\x1b[2J')
  })
})
