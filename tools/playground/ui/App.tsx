import { useMemo } from 'preact/hooks'
import { hashOf } from '../model/link.ts'
import { latest } from '../model/marbles.ts'
import { momentOf } from '../model/moment.ts'
import { ELECTED_AT, READY, readyOf } from '../model/ready.ts'
import { run } from '../model/run.ts'
import { testOf } from '../model/testOf.ts'
import { headlineOf } from '../model/words.ts'
import { Cluster } from './Cluster.tsx'
import { Logs } from './Logs.tsx'
import { Results } from './Results.tsx'
import { Slider } from './Slider.tsx'
import { Steps } from './Steps.tsx'
import { termColor } from './termColor.ts'
import { Timeline } from './Timeline.tsx'
import { TopBar } from './TopBar.tsx'
import { usePlayground } from './usePlayground.ts'

const OWN_NOTE =
  'Your own scenario. Move through time, and click servers and links, or type marbles.'

export function App() {
  const playground = usePlayground()
  const { scenario, at, problem } = playground
  const recorded = useMemo(() => run(scenario), [scenario])
  const ready = useMemo(() => readyOf(scenario), [scenario])
  const claim = ready?.claim ?? 'keeps its leaders and commits as drawn'
  const test = useMemo(() => testOf(recorded, claim), [recorded, claim])
  const moment = momentOf(recorded, at)
  const [leader] = moment.leaders
  return (
    <div style={{ '--accent': leader ? termColor(leader.state.term) : 'var(--ink)' }}>
      <TopBar playground={playground} test={test} />
      {problem !== undefined && (
        <div class="problem" role="alert">
          <p class="content">{problem}</p>
        </div>
      )}
      <nav class="scenarios content" aria-label="Scenarios">
        {READY.map((it) => (
          <a
            class="tab"
            href={hashOf(it.scenario)}
            aria-current={it === ready || undefined}
            ref={it === ready ? reveal : null}
          >
            {it.name}
          </a>
        ))}
        <a class="tab" href={hashOf({ size: scenario.size, rows: {} }, ELECTED_AT)}>
          Start empty
        </a>
      </nav>
      <main class="content">
        <div class="story" aria-live={playground.isPlaying ? 'off' : 'polite'}>
          <h1>{headlineOf(moment)}</h1>
          <p>{ready ? latest(ready.notes, at)?.text : OWN_NOTE}</p>
        </div>
        <Slider playground={playground} length={recorded.length} />
        <div class="side">
          <Cluster moment={moment} playground={playground} />
          <Results run={recorded} playground={playground} />
        </div>
        <Timeline run={recorded} moment={moment} playground={playground} />
        <div class="panels">
          <Logs moment={moment} />
          <Steps run={recorded} playground={playground} />
        </div>
        <section class="test">
          <h2>The test</h2>
          <p class="second">
            It expects what you see above. Save it as <code>cluster.test.ts</code> in a project with
            rxraft, rxjs and vitest.
          </p>
          <pre tabIndex={0} role="region" aria-label="The test">
            {test}
          </pre>
        </section>
      </main>
    </div>
  )
}

/** On a phone, the list of scenarios scrolls. */
function reveal(link: HTMLElement | null): void {
  link?.parentElement?.scrollTo({ left: link.offsetLeft - (innerWidth - link.offsetWidth) / 2 })
}
