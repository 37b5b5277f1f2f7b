import { JobsPage } from './jobs/JobsPage.tsx'
import { JobTrouble } from './jobs/JobTrouble.tsx'
import { start } from './start.tsx'

start([
  {
    name: 'jobs',
    title: 'Jobs',
    Content: JobsPage,
    Notice: JobTrouble,
    isShown: (view) => view?.hasJobs === true,
  },
])
