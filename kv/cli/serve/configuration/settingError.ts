/** A setting is wrong. `origin` is where the user wrote it, such as `rxraft.toml:3`. */
export class SettingError extends Error {
  constructor(origin: string, fault: string) {
    super(`${origin}: ${fault}`)
    this.name = 'SettingError'
  }
}
