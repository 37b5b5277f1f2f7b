export const isInProduction = (): boolean => globalThis.process?.env?.['NODE_ENV'] === 'production'
