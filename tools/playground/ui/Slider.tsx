import type { Playground } from './usePlayground.ts'

const SPEEDS = [0.5, 1, 2, 4]

export function Slider({ playground, length }: { playground: Playground; length: number }) {
  const { at, isPlaying, speed, seek, setSpeed, togglePlay } = playground
  return (
    <div class="slider">
      <button class="play" aria-label={isPlaying ? 'Pause' : 'Play'} onClick={togglePlay}>
        <svg viewBox="0 0 16 16" width="16" height="16" aria-hidden="true">
          <path d={isPlaying ? 'M3 2h3v12H3zm7 0h3v12h-3z' : 'M4.5 2l9.5 6-9.5 6z'} />
        </svg>
      </button>
      <strong class="time">{at} ms</strong>
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={`${at} ms`}
        min={0}
        max={length - 1}
        value={at}
        style={{ '--share': at / (length - 1) }}
        onInput={({ currentTarget }) => seek(currentTarget.valueAsNumber)}
        onKeyDown={(event) => {
          if (event.key !== ' ') return
          event.preventDefault()
          togglePlay()
        }}
      />
      <select
        aria-label="Speed"
        value={speed}
        onChange={({ currentTarget }) => setSpeed(Number(currentTarget.value))}
      >
        {SPEEDS.map((it) => (
          <option value={it}>{it}×</option>
        ))}
      </select>
    </div>
  )
}
