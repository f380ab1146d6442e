import { render } from 'preact';
import { restoreSession } from './api/session';
import { App } from './app/App';
import { startRouter } from './app/router';
import { startTheme } from './app/theme';
import './styles/index.css';

startTheme();
startRouter();
void restoreSession();
render(<App />, document.getElementById('app') ?? document.body);
