import type { Overview } from 'rxraft/coordination'
import { troubleWith } from '../../coordination/trouble.ts'
import { printable } from '../../printable.ts'
import type { PageProps } from '../types.ts'
import { usePolled } from './usePolled.ts'

/** Milliseconds between two reads. The first page often stays open for days. */
const INTERVAL = 5_000

/** On the first page: failed jobs, missing workers, long waits and lost attempts. */
export function JobTrouble({ connection, view }: PageProps) {
  const { value } = usePolled<Overview>(connection, '/coordination', {}, INTERVAL)
  const sentences = troubleWith(value?.queues ?? [], view.at)
  return sentences.length === 0 ? null : (
    <p class="job-trouble">
      {printable(sentences.join(' '))} <a href="#jobs">See the jobs</a>
    </p>
  )
}
