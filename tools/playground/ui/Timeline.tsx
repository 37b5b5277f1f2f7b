import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Moment } from '../model/moment.ts'
import type { Run } from '../model/run.ts'
import { BadScenario, labelOf, rowNamesOf, scenarioOf, syntaxOf } from '../model/scenario.ts'
import type { RowName, Scenario } from '../model/scenario.ts'
import { Lanes } from './Lanes.tsx'
import { MarbleInput } from './MarbleInput.tsx'
import type { Playground } from './usePlayground.ts'

/** The least width of a column, in pixels. A longer timeline scrolls. */
const MIN_COLUMN = 11
/** Pixels after the last column, for the caret. */
const MARGIN = 8

/** Rows as the visitor has typed them, and the scenario that they belong to. */
interface Drafts {
  readonly scenario: Scenario
  readonly texts: Readonly<Partial<Record<RowName, string>>>
  readonly error?: BadScenario
}

interface TimelineProps {
  readonly run: Run
  readonly moment: Moment
  readonly playground: Playground
}

/** The marbles that the visitor types, above those that the servers emit, in the same columns. */
export function Timeline({ run, moment, playground }: TimelineProps) {
  const { scenario, at, edit, seek, undo, past } = playground
  const { scroller, column } = useColumns(run.length, at)
  const [kept, setDrafts] = useState<Drafts>()
  const [focused, setFocused] = useState<RowName>()
  const { texts = {}, error } = kept?.scenario === scenario ? kept : {}
  const all = { ...scenario.rows, ...texts }
  const names = rowNamesOf(scenario)
  const shown = names.filter((name) => all[name] !== undefined)

  const type = (name: RowName, text: string): void => {
    const typed = { ...texts, [name]: text }
    try {
      const read = scenarioOf(scenario.size, { ...scenario.rows, ...typed })
      const isSame = names.every((row) => read.rows[row] === scenario.rows[row])
      setDrafts({ scenario: isSame ? scenario : read, texts: typed })
      if (!isSame) edit(() => ({ scenario: read, at }))
    } catch (error) {
      if (!(error instanceof BadScenario)) throw error
      setDrafts({ scenario, texts: typed, error })
    }
  }
  const padded = (name: RowName) => (scenario.rows[name] ?? '').padEnd(run.length, '-')
  // Spaces and times become columns once the caret has left.
  const textOf = (name: RowName): string =>
    (focused === name || error ? texts[name] : undefined) ?? padded(name)
  const focus = (name: RowName): void => {
    setDrafts({ scenario, texts: { ...texts, [name]: textOf(name) }, ...(error && { error }) })
    setFocused(name)
  }

  return (
    <section class="timeline" aria-label="Marbles">
      <div class="scroller" ref={scroller}>
        <div
          class="sheet"
          style={{ '--column': `${column}px`, '--columns': run.length, '--at': at }}
        >
          <div class="row ticks" aria-hidden="true">
            <span class="label" />
            {Array.from({ length: run.length / 10 }, (_, i) => (
              <small>{10 * i}</small>
            ))}
          </div>
          {shown.map((name) => (
            <label class="row typed" key={name}>
              <span class="label">{labelOf(name)}</span>
              <MarbleInput
                text={textOf(name)}
                isInvalid={error?.row === name}
                start={focused === name ? at : undefined}
                onType={(text) => type(name, text)}
                onFocus={() => focus(name)}
                onBlur={() => setFocused(undefined)}
              />
            </label>
          ))}
          {run.servers.map((server, i) => (
            <Lanes run={run} server={server} now={moment.servers[i]!} column={column} seek={seek} />
          ))}
          <div class="future" />
          <div class="cursor" />
        </div>
      </div>
      {error && (
        <p class="mistake outage" role="alert" style={{ '--rows': shown.length }}>
          {error.message}
        </p>
      )}
      <div class="more" role="group" aria-label="Add a row">
        {names
          .filter((name) => all[name] === undefined)
          .map((name) => (
            <button key={name} class="chip" onClick={() => focus(name)}>
              + {labelOf(name)}
            </button>
          ))}
        <button class="link" disabled={past.length === 0} onClick={undo}>
          Undo
        </button>
      </div>
      <p id="syntax" class="syntax second">
        {focused ? `Type ${syntaxOf(focused, scenario).expected}.` : <Legend />}
      </p>
    </section>
  )
}

const Legend = () => (
  <>
    <b>F</b>ollower, <b>P</b>recandidate, <b>C</b>andidate, <b>L</b>eader; <b>n</b> is no leader. A
    diamond is a restored snapshot, and a colour is a term. Type over the dashes to edit.
  </>
)

/** Fits the columns to the width, and scrolls to the present one. */
function useColumns(length: number, at: number) {
  const scroller = useRef<HTMLDivElement>(null)
  const [width, setWidth] = useState(0)
  useLayoutEffect(() => {
    const element = scroller.current!
    const measure = () =>
      setWidth(
        element.clientWidth -
          element.querySelector('.label')!.getBoundingClientRect().width -
          MARGIN,
      )
    measure()
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  const column = Math.max(MIN_COLUMN, Math.floor((4 * width) / length) / 4)
  useEffect(() => {
    if (width === 0) return
    const element = scroller.current!
    const x = (at + 0.5) * column
    element.scrollLeft = Math.min(Math.max(element.scrollLeft, x - 0.75 * width), x - 0.25 * width)
  }, [at, column, width])
  return { scroller, column }
}
