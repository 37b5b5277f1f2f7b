/** The package `ws` for a bundle that runs without `node_modules`. The build for bundlers fills it in. */
export const bundledWs = (): unknown => undefined
