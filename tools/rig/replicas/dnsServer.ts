import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { decode, encode, type Answer } from 'dns-packet'

const SERVER_FAILURE = 2

export interface DnsServer {
  readonly address: string
  close(): void
}

/** Serves the present records on a free port of 127.0.0.1. Answers SERVFAIL while there are none for the name in question. */
export async function dnsServer(
  records: (name: string | undefined) => readonly Answer[] | undefined,
): Promise<DnsServer> {
  const socket = createSocket('udp4', (bytes, { port, address }) => {
    const { id, questions = [] } = decode(bytes)
    const answers = records(questions[0]?.name.toLowerCase())?.filter((it) =>
      questions.some(({ name, type }) => name.toLowerCase() === it.name && type === it.type),
    )
    socket.send(
      encode({ id, type: 'response', flags: answers ? 0 : SERVER_FAILURE, questions, answers }),
      port,
      address,
    )
  })
  await once(socket.bind(0, '127.0.0.1'), 'listening')
  return { address: `127.0.0.1:${socket.address().port}`, close: () => socket.close() }
}
