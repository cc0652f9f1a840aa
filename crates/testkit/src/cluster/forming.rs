//! Clusters that form themselves: nobody makes the nodes' identities, so the nodes are asked for them.

use std::fs;

use super::Cluster;
use super::ceremony::read_id;
use super::wait::Wait;
use crate::commands::Program;
use crate::error::{HarnessError, Result};

impl Cluster {
    /// Waits until the nodes are one cluster, and keeps the identities that they tell.
    pub async fn take_identities(&mut self) -> Result<()> {
        let folder = self.dir.join("identities");
        let mut wait = Wait::new("the nodes to find each other", self.patience);
        loop {
            match fs::remove_dir_all(&folder) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(HarnessError::at(&folder, error));
                }
                _ => {}
            }
            let ask = ["--config", "client.toml", "cluster", "identities", "--out", "identities"];
            match self.commands.run(Program::Assent, &ask).await {
                Ok(_) if self.nodes.iter().all(|node| folder.join(format!("{}.json", node.name)).exists()) => break,
                Ok(told) => wait.saw(told),
                Err(error) => wait.saw(error),
            }
            wait.pause(self).await?;
        }
        for node in &mut self.nodes {
            let (told, kept) = (folder.join(format!("{}.json", node.name)), node.folder.join("identity.json"));
            assent_platform::files::rename(&told, &kept).map_err(|e| HarnessError::at(&told, e))?;
            let text = fs::read_to_string(&kept).map_err(|e| HarnessError::at(&kept, e))?;
            node.id = read_id(&text).map_err(|e| HarnessError::at(&kept, e))?;
        }
        self.save()
    }
}
