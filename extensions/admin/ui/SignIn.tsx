import { useEffect, useRef } from 'preact/hooks'
import type { ClusterConnection } from './connection/connect.ts'
import type { Refused } from './connection/refused.ts'

interface SignInProps {
  readonly connection: ClusterConnection
  readonly refusal: Refused
}

/** Asks for a token, and says why the server refused the last request. */
export function SignIn({ connection, refusal }: SignInProps) {
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => input.current?.select(), [refusal])
  const submit = (event: Event): void => {
    event.preventDefault()
    connection.signIn(input.current!.value.trim())
  }
  const isExpected = refusal.status === 401 && !connection.hasToken()
  return (
    <main class="content">
      <form class="sign-in" onSubmit={submit}>
        <h1>Sign in.</h1>
        <label for="token">Paste your token. It stays in this tab.</label>
        {/* A header can only have printable ASCII. */}
        <input id="token" ref={input} type="password" required pattern="\s*[!-~]+\s*" />
        <p class="outage" role="alert">
          {isExpected ? '' : refusal.message}
        </p>
        <button class="button primary">Sign in</button>
      </form>
    </main>
  )
}
