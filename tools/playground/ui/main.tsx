import { render } from 'preact'
import { App } from './App.tsx'
import { fitFrame } from './frame.ts'

const page = document.getElementById('page')!
fitFrame(page)
render(<App />, page)
