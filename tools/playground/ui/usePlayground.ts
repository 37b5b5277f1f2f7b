import { useLayoutEffect, useState } from 'preact/hooks'
import { fromEvent, interval, timer } from 'rxjs'
import type { Edit } from '../model/edits.ts'
import { hashOf, hasTime, placeOf, type Place } from '../model/link.ts'
import { READY, readyOf, startOf } from '../model/ready.ts'
import { BadScenario, lengthOf } from '../model/scenario.ts'
import { isFramed } from './frame.ts'

/** Real milliseconds that a column takes while the playground plays at speed 1. */
const COLUMN_MS = 300
/** Playing rests at each note for as long as this many columns take, so that the visitor can read it. */
const READING_COLUMNS = 8

interface State extends Place {
  readonly isPlaying: boolean
  /** How many more times playing stays in this column. */
  readonly rest?: number
  /** The places before each edit. */
  readonly past: readonly Place[]
  /** Why the link or the last click was refused. */
  readonly problem?: string
  /** Set while the URL is as the visitor gave it. */
  readonly isFresh?: boolean
}

export interface Playground extends State {
  /** 2 plays twice as fast as 1. */
  readonly speed: number
  readonly setSpeed: (speed: number) => void
  readonly seek: (at: number) => void
  readonly togglePlay: () => void
  readonly edit: (edit: Edit) => void
  readonly undo: () => void
}

/** The scenario and the time, kept in step with the URL. */
export function usePlayground(): Playground {
  const [state, setState] = useState(load)
  const [speed, setSpeed] = useState(1)
  const { scenario, at, isPlaying, isFresh } = state

  useLayoutEffect(() => {
    const changes = fromEvent(window, 'hashchange').subscribe(() => setState(load()))
    return () => changes.unsubscribe()
  }, [])
  useLayoutEffect(() => {
    if (isFresh) return undefined
    const { hash } = location
    // Safari limits how often a page may change its URL.
    const saving = timer(300).subscribe(() => {
      // The visitor may have followed a link just now.
      if (location.hash === hash) history.replaceState(null, '', hashOf(scenario, at))
    })
    return () => saving.unsubscribe()
  }, [scenario, at, isFresh])
  useLayoutEffect(() => {
    if (!isPlaying) return undefined
    const playing = interval(COLUMN_MS / speed).subscribe(() => setState(advanced))
    return () => playing.unsubscribe()
  }, [isPlaying, speed])

  return {
    ...state,
    speed,
    setSpeed,
    seek: (to) => setState((old) => moved(old, to)),
    togglePlay: () =>
      setState((old) => ({
        ...moved(old, old.at === lastOf(old) ? startOf(old.scenario) : old.at),
        isPlaying: !old.isPlaying,
      })),
    edit: (edit) => setState((old) => edited(old, edit)),
    undo: () => setState((old) => moved({ ...old.past.at(-1)!, past: old.past.slice(0, -1) })),
  }
}

function load(): State {
  const start = { scenario: READY[0].scenario, at: 0, isPlaying: false, past: [], isFresh: true }
  try {
    const opened = location.hash === '' ? start : { ...start, ...placeOf(location.hash) }
    if (hasTime(location.hash)) return opened
    const isPlaying = !matchMedia('(prefers-reduced-motion: reduce)').matches
    return { ...rewound(opened), isPlaying }
  } catch (error) {
    if (!(error instanceof BadScenario)) throw error
    return { ...start, problem: `This link holds no scenario. ${error.message}` }
  }
}

function rewound(state: State): State {
  const at = startOf(state.scenario)
  return { ...state, at, rest: at > 0 ? READING_COLUMNS : 0 }
}

const lastOf = ({ scenario }: Place): number => lengthOf(scenario) - 1

const moved = (state: Place & Pick<State, 'past'>, to = state.at): State => ({
  scenario: state.scenario,
  past: state.past,
  at: Math.max(0, Math.min(to, lastOf(state))),
  isPlaying: false,
})

function advanced(state: State): State {
  const { isPlaying, rest = 0, scenario } = state
  if (!isPlaying) return state
  if (rest > 0) return { ...state, rest: rest - 1 }
  // The home page repeats its scenario, for visitors who scroll to it late.
  if (isFramed && state.at === lastOf(state)) return rewound(state)
  const next = moved(state, state.at + 1)
  const hasNote = readyOf(scenario)?.notes.some(({ at }) => at === next.at)
  return {
    ...next,
    isPlaying: isFramed || next.at < lastOf(state),
    rest: hasNote ? READING_COLUMNS : 0,
  }
}

function edited(state: State, edit: Edit): State {
  const { scenario, at, past } = state
  try {
    const place = edit({ scenario, at })
    if (hashOf(place.scenario) === hashOf(scenario)) return state
    return moved({ ...place, past: [...past, { scenario, at }] })
  } catch (error) {
    if (!(error instanceof BadScenario)) throw error
    return { ...state, problem: error.message }
  }
}
