export { eventually } from '../../testing/laws/eventually.ts'
