//! The search for the server's time. CloudStack sends no date, but refuses each signature that has expired by its clock.

use crate::error::Error;

const DAY: i64 = 24 * 60 * 60;
/// Lifetimes in seconds with which the search begins. With `enforce.post.requests.and.timestamps`, a server also refuses
/// signatures that are valid for more than 15 minutes.
const FIRST_LIFETIMES: [i64; 5] = [16, 600, -600, 1200, 2 * DAY];
/// Distances in seconds below an accepted lifetime, at which a refusal is looked for.
const DISTANCES: [i64; 3] = [32, 1024, 4 * DAY];

/// Finds the shortest lifetime of a signature that the server accepts. The server's clock is ahead by these seconds.
pub(crate) async fn shortest_lifetime<Reply>(accepts: impl Fn(i64) -> Reply) -> Result<Option<i64>, Error>
where
    Reply: Future<Output = Result<bool, Error>>,
{
    for lifetime in FIRST_LIFETIMES {
        if !accepts(lifetime).await? {
            continue;
        }
        for distance in DISTANCES {
            if !accepts(lifetime - distance).await? {
                return bisect(lifetime - distance, lifetime, accepts).await.map(Some);
            }
        }
        break;
    }
    Ok(None)
}

async fn bisect<Reply>(
    mut refused: i64,
    mut accepted: i64,
    accepts: impl Fn(i64) -> Reply,
) -> Result<i64, Error>
where
    Reply: Future<Output = Result<bool, Error>>,
{
    while accepted - refused > 1 {
        let middle = refused + (accepted - refused) / 2;
        if accepts(middle).await? {
            accepted = middle;
        } else {
            refused = middle;
        }
    }
    Ok(accepted)
}

#[cfg(test)]
mod tests {
    use std::{future::ready, ops::RangeBounds};

    use super::*;

    async fn search(accepted: impl RangeBounds<i64>) -> Option<i64> {
        shortest_lifetime(|lifetime| ready(Ok(accepted.contains(&lifetime)))).await.unwrap()
    }

    #[tokio::test]
    async fn a_difference_is_found_in_both_directions_also_where_long_lifetimes_are_refused() {
        for ahead in [-DAY, -3600, -45, 0, 45, 3600, DAY] {
            assert_eq!(search(ahead..).await, Some(ahead));
        }
        for ahead in -1200..=1200 {
            assert_eq!(search(ahead..=ahead + 900).await, Some(ahead));
        }
    }

    #[tokio::test]
    async fn wrong_keys_and_a_server_that_ignores_the_expiry_give_no_time() {
        assert_eq!(search(i64::MAX..).await, None);
        assert_eq!(search(..).await, None);
    }
}
