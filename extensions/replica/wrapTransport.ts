import { ConfigError, type Transport } from 'rxraft'
import { bareOf } from 'rxraft/internal'

type Wrap = (transport: Transport) => Transport

const EXPECTED =
  'a function that takes the transport and returns an operator, such as `(transport) => pipe(delay(20), transport)`'

/** What an operator of RxJS throws if it gets no Observable. */
const NO_SOURCE = /Unable to lift|\.(pipe|subscribe) is not a function/

/** Applies the option `wrapTransport`, and keeps the transport's methods. Throws `ConfigError`. */
export function wrapTransport(inner: Transport, wrap: Wrap = (same) => same): Transport {
  const refusal = () => new ConfigError('wrapTransport', wrap, EXPECTED)
  let wrapped: Transport | undefined
  try {
    if (typeof wrap === 'function') wrapped = wrap(inner)
  } catch (error) {
    if (!NO_SOURCE.test(String(error))) throw error
  }
  if (typeof wrapped !== 'function') throw refusal()
  if (bareOf(wrapped) !== undefined) return wrapped
  const checked: Transport = (outbound) => {
    const inbound$ = wrapped(outbound)
    if (typeof inbound$?.subscribe !== 'function') throw refusal()
    return inbound$
  }
  return Object.assign(checked, inner)
}
