import type { CredentialSource } from '../access/credentials.ts'
import type { MemberInfo } from '../memberList.ts'
import type { OpenTunnel } from '../tunnel/tunnels.ts'

/** How a server reaches the HTTP API of the others. */
export interface PeerAccess {
  readonly credentials?: CredentialSource
  /** Set in an application, whose members have no HTTP addresses. */
  readonly tunnelTo?: OpenTunnel | undefined
}

/** Stands for the address at the other end of a tunnel. Nobody looks it up. */
export const TUNNEL_URL = 'http://peer.invalid'

/** Address and credentials for requests to a member. */
export const reach = (
  { id, http }: MemberInfo,
  { credentials = {}, tunnelTo }: PeerAccess,
): { readonly http: string | undefined; readonly credentials: CredentialSource } =>
  tunnelTo
    ? { http: TUNNEL_URL, credentials: { tunnel: () => tunnelTo(id) } }
    : { http, credentials }
