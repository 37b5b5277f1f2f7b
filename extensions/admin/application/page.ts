import { pageIn, type PageFiles } from '../http/pageFiles.ts'

/** The package has the files themselves in this place: see `tools/build/inlineAdmin.ts`. */
export const page: PageFiles = pageIn(new URL('../../../dist/admin/ui/', import.meta.url))
