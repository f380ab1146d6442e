import { render } from 'preact';
import './styles/index.css';

render(<h1>Konsul Mesh</h1>, document.getElementById('app') ?? document.body);
