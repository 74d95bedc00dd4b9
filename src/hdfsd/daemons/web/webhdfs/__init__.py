"""Driver. The WebHDFS API of NameNodes, DataNodes and image files. Read `operations` first, then
`namenode`."""
