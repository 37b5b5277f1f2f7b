import { JobsPage } from '../../extensions/admin/ui/jobs/JobsPage.tsx'
import { JobTrouble } from '../../extensions/admin/ui/jobs/JobTrouble.tsx'
import { start } from '../../extensions/admin/ui/start.tsx'
import { KeysPage } from './keys/KeysPage.tsx'

start([
  { name: 'keys', title: 'Keys', Content: KeysPage },
  { name: 'jobs', title: 'Jobs', Content: JobsPage, Notice: JobTrouble },
])

addEventListener('keydown', (event) => {
  const isTyping = (event.target as Element).closest('input, textarea, dialog') !== null
  if (event.key !== '/' || isTyping || location.hash.startsWith('#keys')) return
  event.preventDefault()
  location.hash = 'keys'
})
