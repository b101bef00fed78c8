import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ToolsPlace } from '../components/tab-tools';
import { TABS, type Tab, tabAddress } from '../state/tabs';

interface Props {
  current: Tab;
  /** The default is all. */
  tabs?: readonly Tab[];
  children: ComponentChildren;
}

/** The row of tabs, and below it the content of the `current` one. Tabs are links, because each has an address. */
export function Tabs({ current, tabs = Object.keys(TABS) as Tab[], children }: Props) {
  const [tools, setTools] = useState<HTMLElement | null>(null);
  const nav = useRef<HTMLElement>(null);
  // On a phone the row is wider than the screen.
  useEffect(() => {
    const link = nav.current?.querySelector<HTMLElement>('[aria-current]');
    if (nav.current && link)
      nav.current.scrollLeft = link.offsetLeft - (nav.current.clientWidth - link.offsetWidth) / 2;
  }, [current]);
  return (
    <div class="tabbed">
      <div class="tab-row">
        <nav class="tabs" aria-label="Tabs" ref={nav}>
          {tabs.map((tab) => (
            <a key={tab} href={tabAddress(tab)} data-page aria-current={tab === current ? 'page' : undefined}>
              {TABS[tab]}
            </a>
          ))}
        </nav>
        <div class="tab-tools" ref={setTools} />
      </div>
      <div class="stack tab-content">
        <ToolsPlace.Provider value={tools}>{children}</ToolsPlace.Provider>
      </div>
    </div>
  );
}
