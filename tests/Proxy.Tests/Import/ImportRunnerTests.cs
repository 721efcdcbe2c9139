using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Tests;

public sealed class ImportRunnerTests
{
    /// <summary>A failed view ends every wait at once, so a loop that ignored the failure would spin until the deadline.</summary>
    [Fact]
    public async Task Runner_ends_when_its_view_of_the_catalog_has_failed()
    {
        var time = new ManualTime();
        using var meta = new MemoryMetaStore(time);
        var view = new CatalogView(meta, time);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => view.RunAsync(new CancellationToken(canceled: true)));

        // Without an import, it uses none of the other collaborators.
        var runner = new ImportRunner(null!, null!, view, null!, null!, new(), time, NullLogger<ImportRunner>.Instance);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));

        await Assert.ThrowsAsync<MiniMilvusException>(() => runner.RunAsync(deadline.Token));
        Assert.False(deadline.IsCancellationRequested);
    }
}
