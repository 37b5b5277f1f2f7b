import { execFileSync } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import { Table } from 'rxraft/table'
import { expect, it } from 'vitest'
import { LIBRARY } from '../../../tools/build/entries.ts'
import { message, type structuredCodec } from '../../../lib/codec.ts'
import { encodePiece, PieceDecoder } from '../../../lib/codec/statePieces.ts'
import { released } from '../../../tools/rig/released.ts'

interface Pieces {
  readonly encodePiece: typeof encodePiece
  readonly PieceDecoder: typeof PieceDecoder
}

const seats = Table.from([['1A', { owner: 'ada' }]], { indexes: ['owner'] })

async function bundle(contents: string): Promise<{ text: string; hasTree: boolean }> {
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: '.' },
    bundle: true,
    write: false,
    metafile: true,
    platform: 'node',
    logLevel: 'silent',
  })
  const hasTree = Object.keys(metafile.inputs).some((path) => path.includes('sorted-btree'))
  return { text: `(() => {${outputFiles[0]!.text}})();`, hasTree }
}

const run = (input: string): string => execFileSync(process.execPath, { input, encoding: 'utf8' })

it('the node and the client do not load the tree', async () => {
  const entries = ['index', 'operators', 'client'].map((name) => `import './${LIBRARY[name]}'`)
  expect((await bundle(entries.join('\n'))).hasTree).toBe(false)
})

it('a program without the tree gets a whole table', async () => {
  const { text } = await bundle(`
    import { message } from './lib/codec.ts'
    const seats = message().decode(Uint8Array.of(${message('answer').encode(seats).join()}))
    console.log([...seats.with('1B', { owner: 'ada' }).by('owner', 'ada')].length, seats)`)
  expect(run(text)).toBe("2 Table(1) { '1A' => { owner: 'ada' } }\n")
})

it('two copies of the package handle the tables of each other', async () => {
  const { text } = await bundle(`
    import { of } from 'rxjs'
    import { structuredCodec } from './lib/codec.ts'
    import { fingerprintOf } from './lib/table/fingerprint.ts'
    import { rowsOf, Table } from './lib/table/index.ts'
    ;(globalThis.copies ??= []).push({ of, codec: structuredCodec(), fingerprintOf, rowsOf, Table })`)
  const program = `
    const [one, two] = copies
    const made = two.Table.from([[1, 'a']])
    const copy = one.codec.decode(one.codec.encode(made))
    console.log(two.Table.isTable(copy), one.fingerprintOf({}, made) === two.fingerprintOf({}, copy))
    two.rowsOf(two.of(made, copy.with(2, 'b'))).changes$.subscribe(console.log)`
  expect(run(text + text + program)).toBe("true true\n{ key: 2, before: undefined, after: 'b' }\n")
})

it('release 0.4 reads a table with a compound index, and hands that index back', async () => {
  const load = async (module: string): Promise<unknown> =>
    import(pathToFileURL(await released(module, '0.4')).href)
  const codec = (await load('operators/codec.ts')) as { message: typeof message }
  const earlier = (await load('operators/codec/statePieces.ts')) as Pieces
  const pass = (table: typeof orders, from: Pieces, to: Pieces) => {
    const decoder = new to.PieceDecoder()
    const pieces = Array.from(from.encodePiece(table), (bytes) => bytes.slice())
    return pieces.flatMap((bytes) => decoder.decode(bytes))[0] as typeof orders
  }
  const orders = Table.from([[1, { user: 'ada', at: 5 }]], { indexes: [['user', 'at']] })
  const result = codec.message('answer').decode(message('answer').encode(orders)) as typeof orders
  expect([...result]).toEqual([...orders])
  const present = { encodePiece, PieceDecoder }
  const changed = pass(orders, present, earlier).with(2, { user: 'ada', at: 4 })
  expect([...pass(changed, earlier, present).rangeBy(['user', 'at'])].map(([key]) => key)).toEqual([
    2, 1,
  ])
})

it('a release without tables refuses each piece with one, and so takes no wrong state', async () => {
  const { href } = pathToFileURL(await released('operators/codec.ts', '620b42d'))
  const earlier = (await import(href)) as { structuredCodec: typeof structuredCodec }
  for (const bytes of encodePiece({ seats }))
    expect(() => earlier.structuredCodec().decode(bytes)).toThrow('unknown type 84')
})
