import type { LogEntry, Moment, Server } from '../model/moment.ts'
import { termColor } from './termColor.ts'

const MIN_INDEXES = 8
const SIGNS = { empty: '·', members: '±' }
const PROGRESS = { committed: 'committed', saved: 'on disk', unsaved: 'in memory' }

/** The logs of all servers, with equal indexes one above the other. */
export function Logs({ moment: { servers, at } }: { moment: Moment }) {
  const count = Math.max(MIN_INDEXES, ...servers.map(({ state }) => state.log.lastIndex))
  return (
    <section class="logs">
      <h2>Logs at {at} ms</h2>
      <div class="scroller" tabIndex={0} role="region" aria-label="Logs">
        <table>
          <thead>
            <tr>
              <td />
              {Array.from({ length: count }, (_, i) => (
                <th scope="col">{i + 1}</th>
              ))}
            </tr>
          </thead>
          <tbody>{servers.map(rowOf)}</tbody>
        </table>
      </div>
      <p class="key">
        {Object.entries(PROGRESS).map(([progress, text]) => (
          <small>
            <i class={`entry ${progress}`} /> {text}
          </small>
        ))}
        <small>· begins a term</small>
        <small>± members</small>
      </p>
    </section>
  )
}

function rowOf({ id, isUp, state, log }: Server) {
  const covered = state.log.base.index
  return (
    <tr class={isUp ? '' : 'is-down'}>
      <th scope="row">
        <strong>{id}</strong> <small>{isUp ? `term ${state.term}` : 'down'}</small>
      </th>
      {covered > 0 && (
        <td colSpan={covered}>
          <span class="entry snapshot" title={`a snapshot up to index ${covered}`}>
            {covered > 1 ? 'snapshot' : 's'}
          </span>
        </td>
      )}
      {log.map(cellOf)}
    </tr>
  )
}

function cellOf({ kind, command, term, progress }: LogEntry) {
  const title = `${command ?? `${kind} entry`} of term ${term}, ${PROGRESS[progress]}`
  return (
    <td>
      <span
        class={`entry ${progress}`}
        style={{ '--term': termColor(term) }}
        role="img"
        aria-label={title}
        title={title}
      >
        {kind === 'command' ? command : SIGNS[kind]}
        <sub>{term}</sub>
      </span>
    </td>
  )
}
