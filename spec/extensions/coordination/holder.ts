// A client that holds a lock and a job until it is killed. SIGTERM closes it.

import { NEVER } from 'rxjs'
import { connect } from 'rxraft/client'
import { coordinate } from 'rxraft/coordination'

const client = connect({ cluster: 'shop', servers: [process.argv[2]!] })
const shop = coordinate(client)
const hold = () => (console.log('holds'), NEVER)
shop.lock('x').hold(hold).subscribe()
shop.queue('x').work(hold).subscribe()
shop
  .queue('echo')
  .work(() => 0)
  .subscribe()
process.once('SIGTERM', () => client.close())
