import type { FileSystem } from './fileSystem.ts'
import type { Shortage } from './shortage.ts'

/** Makes calls wait while the process or the machine has no free file descriptor. A save then waits too. */
export const waitForDescriptors = (files: FileSystem, descriptors: Shortage): FileSystem => ({
  ...files,
  list: (directory) => descriptors.wait(() => files.list(directory)),
  readFile: (path) => descriptors.wait(() => files.readFile(path)),
  readText: (path) => descriptors.wait(() => files.readText(path)),
  open: (path, flags) => descriptors.wait(() => files.open(path, flags)),
  preallocate: (path, size, directFlag) =>
    descriptors.wait(() => files.preallocate(path, size, directFlag)),
  copy: (from, to) => descriptors.wait(() => files.copy(from, to)),
})
