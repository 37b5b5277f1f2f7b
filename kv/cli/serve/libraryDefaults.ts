/**
 * Defaults of the library for the help of flags that only pass an option on. The library does not export them.
 * Add a key below its interface: `npm run docs:reference` writes the value.
 */
export const LIBRARY_DEFAULTS = {
  // adapters/storage/file.ts#FileOptions
  segmentSize: '1.5 to 16 MiB, by the load',
  keepSegments: '0',
  // adapters/client/server.ts#ServeClientsOptions
  maxDescriptors: 'the limit on Linux (ulimit -n), elsewhere 4096',
  // extensions/replica/options.ts#ReplicaOptions
  voters: '3',
  dnsServers: "the system's resolver",
  // extensions/replica/node.ts#LeaveOptions
  timeout: '20000',
}
