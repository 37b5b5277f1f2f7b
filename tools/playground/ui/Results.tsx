import type { Run } from '../model/run.ts'
import { resultOf } from '../model/words.ts'
import type { Playground } from './usePlayground.ts'

/** How each command, snapshot and change of members has ended. */
export function Results({ run, playground: { at, seek } }: { run: Run; playground: Playground }) {
  if (run.results.length === 0) return null
  return (
    <section class="results">
      <h2>What callers get</h2>
      <ul>
        {run.results.map((result) => (
          <li class={result.at > at ? 'later' : ''}>
            <button class="link" onClick={() => seek(result.at)}>
              {result.at} ms
            </button>
            <span class={result.error ? 'warning' : ''}>{resultOf(result)}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}
