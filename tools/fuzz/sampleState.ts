/** A state with each kind of value that the codec knows. */
export const SAMPLE_STATE = {
  rows: [
    { id: 1, text: 'é😀\ud800' },
    { id: -1.5, text: '' },
  ],
  map: new Map<unknown, unknown>([[1n << 70n, new Set([null, undefined, true])]]),
  others: [new Date(0), /a+/gu, Uint8Array.of(1), Float64Array.of(2), new ArrayBuffer(2)],
  view: new DataView(new ArrayBuffer(1)),
  error: Object.assign(new RangeError('wrong', { cause: 1 }), { stack: '' }),
}
