/** Tells the pieces of named parts from those of the main part, which stay as they are. */
export const TAG = 'rxraft.part'

/** Without a piece, it begins a part. So a part that yields nothing is restored too. */
export type NamedPiece = readonly [tag: typeof TAG, name: string, piece?: unknown]

export const isNamed = (piece: unknown): piece is NamedPiece =>
  Array.isArray(piece) && piece[0] === TAG

/** A machine may wrap a combined one, also from another copy of the package. So the piece says whether a part has it. */
const TAKEN = /* @__PURE__ */ Symbol.for('rxraft.takenPiece')

export const markTaken = (piece: NamedPiece): NamedPiece => Object.assign(piece, { [TAKEN]: true })

export const isDropped = (piece: unknown): piece is NamedPiece =>
  isNamed(piece) && !(TAKEN in piece)

const ABOUT_PARTS = /* @__PURE__ */ Symbol.for('rxraft.aboutParts')

/** An error of `combine`, and not of the application's own `restore`. */
export const partsError = (message: string): TypeError =>
  Object.defineProperty(new TypeError(message), ABOUT_PARTS, { value: true })

export const isAboutParts = (error: unknown): boolean => ABOUT_PARTS in Object(error)

export const lacksPart = ([, name]: NamedPiece): TypeError =>
  partsError(
    `the snapshot contains the part "${name}", which this server lacks: start it with a release that has this part`,
  )
