import { hostname } from 'node:os'
import { parseAddress, memberAddressesOf } from '../../extensions/admin/addresses.ts'
import type { AnyNode } from '../../extensions/admin/anyNode.ts'
import type { SecurityOptions } from './securityOptions.ts'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'
import type { PageRules } from '../../extensions/admin/access/pages.ts'

/**
 * Rules for requests from web pages. The server's own host names come from its options, its machine
 * and the addresses of the members.
 */
export function pageRules(
  node: Pick<AnyNode, 'status$'>,
  { origins = [], hosts = [] }: Pick<SecurityOptions, 'origins' | 'hosts'>,
): PageRules {
  const names = [...hosts, hostname().toLowerCase()]
  return {
    origins,
    isOwnName: (name) => names.includes(name) || hostsOfMembers(node).includes(name),
  }
}

/** Host names of all members, since one name often leads to several of them. */
function hostsOfMembers(node: Pick<AnyNode, 'status$'>): string[] {
  const { members } = currentStatus(node)
  return Object.keys(members.addresses).flatMap((id) => {
    const http = memberAddressesOf(members, id)?.http
    return http === undefined
      ? []
      : [parseAddress(http.replace(/^https?:\/\//, '')).host.toLowerCase()]
  })
}
