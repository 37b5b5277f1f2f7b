import type { Inspection } from 'rxraft/storage/file'

/** Says what a log lacks whose server has written more. */
export const describeShortfall = ({ file, reason }: NonNullable<Inspection['shortfall']>): string =>
  `lacks its latest writes, as a copy of a running server's files does (${file}: ${reason})`
