// Embedded replays take the height of their content and follow the book's theme.
const replays = [...document.querySelectorAll('iframe.replay')];

addEventListener('message', ({ source, data }) => {
  const frame = replays.find(replay => replay.contentWindow === source);
  if (frame && Number.isFinite(data?.replayHeight)) frame.style.height = `${Math.ceil(data.replayHeight)}px`;
});

function applyTheme() {
  for (const frame of replays) {
    const address = new URL(`?theme=${document.documentElement.dataset.bsTheme}`, frame.src).href;
    if (frame.src !== address) frame.src = address;
  }
}

new MutationObserver(applyTheme).observe(document.documentElement, { attributeFilter: ['data-bs-theme'] });
applyTheme();

export default {};
