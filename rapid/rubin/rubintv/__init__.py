"""Write the tables, images and cluster status of RubinTV, the observatory's web pages, in the layout that it polls."""
