using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Import;

namespace MiniMilvus.Proxy.Tests;

public sealed class ImportOrderTests
{
    [Fact]
    public void Waiting_imports_start_in_round_robin_order_of_their_users()
    {
        string?[] owners = ["ann", "ann", "ann", null, "bob", "bob"];
        var ready = owners.Select((owner, id) => new ImportRecord(id, default, "", [], default) { Owner = owner }).ToList();
        List<ImportRecord> started = [];
        while (ImportRunner.TakeNext(ready, started.LastOrDefault()?.Owner) is { } next)
        {
            started.Add(next);
        }

        Assert.Equal([0L, 4, 3, 1, 5, 2], started.Select(import => import.Id));
    }
}
