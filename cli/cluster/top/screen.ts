import {
  auditTime,
  combineLatest,
  defer,
  filter,
  finalize,
  fromEvent,
  lastValueFrom,
  merge,
  NEVER,
  startWith,
  takeUntil,
  tap,
  type Observable,
} from 'rxjs'
import { stopSignal$ } from '../../signals.ts'
import { styled, textOf, type Line } from '../../terminal.ts'
import type { Size } from './frame.ts'

/** Switches to the alternate screen, hides the cursor, and cuts long lines. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l'
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l'
const [HOME, CLEAR_LINE, CLEAR_BELOW] = ['\x1b[H', '\x1b[2K', '\x1b[J']

/** `q`, Escape, Ctrl-C and Ctrl-D. */
const QUIT = ['q', 'Q', '\x1b', '\x03', '\x04']

/** Fewest milliseconds between two frames. */
const FRAME = 100

/** Fills the terminal of this process with the latest value until the user quits, then restores it. */
export async function showFullScreen<T>(
  value$: Observable<T>,
  draw: (value: T, size: Size) => readonly Line[],
): Promise<void> {
  const { stdout } = process
  const format = stdout.hasColors() ? styled : textOf
  const drawn$ = combineLatest([
    value$,
    fromEvent(stdout, 'resize').pipe(startWith(undefined)),
  ]).pipe(
    auditTime(FRAME),
    tap(([value]) => {
      const lines = draw(value, { columns: stdout.columns || 80, rows: stdout.rows || 24 })
      stdout.write(HOME + lines.map((line) => CLEAR_LINE + format(line)).join('\n') + CLEAR_BELOW)
    }),
    takeUntil(merge(quitKey$, stopSignal$)),
    finalize(() => stdout.write(LEAVE)),
  )
  stdout.write(ENTER)
  await lastValueFrom(drawn$, { defaultValue: undefined })
}

const quitKey$ = defer(() => {
  const { stdin } = process
  if (!stdin.isTTY) return NEVER
  return fromEvent(stdin.setRawMode(true), 'data').pipe(
    filter((key) => QUIT.includes(String(key))),
    finalize(() => stdin.setRawMode(false).pause()),
  )
})
