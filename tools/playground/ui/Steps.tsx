import type { Run, ServerRun } from '../model/run.ts'
import { wordsOf, type StepWords } from '../model/words.ts'
import type { Playground } from './usePlayground.ts'

/** What the reducer of each server did in the slider's column. */
export function Steps({ run, playground: { at, seek } }: { run: Run; playground: Playground }) {
  const times = run.servers.flatMap(({ steps }) => steps.map((step) => step.at))
  const jump = (label: string, to: number) => (
    <button class="link" disabled={!Number.isFinite(to)} onClick={() => seek(to)}>
      {label}
    </button>
  )
  const cell = (kind: string, texts: readonly string[]) => (
    <td class={kind}>
      {texts.map((text) => (
        <div>{text}</div>
      ))}
    </td>
  )
  return (
    <section class="steps">
      <header>
        <h2>Steps at {at} ms</h2>
        {jump('Earlier', Math.max(...times.filter((time) => time < at)))}
        {jump('Later', Math.min(...times.filter((time) => time > at)))}
      </header>
      <table>
        <thead>
          <tr>
            <td />
            <th scope="col">Events go in</th>
            <th scope="col">The state changes</th>
            <th scope="col">Effects come out</th>
          </tr>
        </thead>
        {run.servers.map((server) => (
          <tbody>
            {stepsOf(server, at).map(({ events, changes, effects }) => (
              <tr>
                <th scope="row">{server.id}</th>
                {cell('events', events)}
                {cell('changes', changes)}
                {cell('effects', effects)}
              </tr>
            ))}
          </tbody>
        ))}
      </table>
      {!times.includes(at) && <p class="second">No server makes a step. All of them wait.</p>}
    </section>
  )
}

const stepsOf = (server: ServerRun, at: number): StepWords[] =>
  server.steps.flatMap((step, i) =>
    step.at === at ? [wordsOf(step.value, server.steps[i - 1]?.value.state, server)] : [],
  )
