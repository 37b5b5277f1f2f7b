// A voter whose worker crashes the process at the first attempt of the job 'poison'.
import { elementAt, filter } from 'rxjs'
import { coordinate } from 'rxraft/coordination'
import { node } from '../../tools/rig/jobs/server.ts'

const shop = coordinate(node)
node.trace$
  .pipe(
    filter((trace) => trace.type === 'notice' && trace.code === 'peer-connected'),
    elementAt(1),
  )
  .subscribe(() => void shop.queue('connected').add(node.id))
shop
  .queue('q')
  .work(({ value, attempt }) => {
    if (value !== 'poison' || attempt > 1) return attempt
    return new Promise(() => void Promise.reject(new Error('nobody handles this')))
  })
  .subscribe()
