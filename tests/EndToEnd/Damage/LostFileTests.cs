using System.Text.Json;

namespace MiniMilvus.EndToEnd.Damage;

/// <summary>Files that the log can no longer rebuild. Collection c has the segments {1, 2} and {3, 4}, and 4 is deleted.</summary>
public sealed class LostFileTests : IAsyncLifetime
{
    private const string Command = "minimilvus repair segments";

    /// <summary>The footers of a local object and of its last column, whose damage would lose nothing.</summary>
    private const int FooterBytes = 32 + 16;

    private readonly Site _site = new() { HasOwnProcess = true };

    public async ValueTask InitializeAsync()
    {
        await _site.StartAsync();
        await _site.CreateAsync("c");
        await _site.InsertAsync("c", 1, 2);
        await _site.FlushAsync("c");
        await _site.InsertAsync("c", 3, 4);
        await _site.PostAsync("entities/delete", new { collectionName = "c", filter = "id == 4" });
        await _site.FlushAsync("c");
        await _site.CreateAsync("other");
        await PassThroughLogAsync(1);
    }

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    public async Task Lost_segment_is_reported_everywhere_and_discarded_only_with_consent()
    {
        await _site.ForkAsync("c", "fork");
        await DamageAsync(Assert.Single(_site.FilesWith("c-row-1")));
        await _site.ExpectAsync(1, "(2 rows) is damaged", "doctor");
        await _site.UntilAsync("kind=\"damaged_file\"} 1", () => _site.PageAsync("/metrics"));
        await _site.UntilAsync("damaged_file", () => _site.PageAsync("/webui/cluster.json"));
        var compaction = await _site.AskAsync("collections/compact", new { collectionName = "c" });
        var jobID = JsonElement.Parse(compaction).GetProperty("compactionID");
        await _site.UntilAsync("UndefiedState", () => _site.AskAsync("collections/get_compaction_state", new { jobID }));
        await PassThroughLogAsync(2);
        await _site.ExpectAsync(1, "in use", "repair", "segments", "--accept-data-loss");
        await _site.StopAsync();

        await _site.ExpectAsync(1, "INCOMPLETE up to 2 rows are missing", "backup", "c", "--to", _site.PathOf("incomplete"));
        var before = Verbs.Hashes(_site.Data);
        await _site.ExpectAsync(1, "loses up to 2 rows with keys from 1 to 2", "repair", "segments");
        await _site.ExpectAsync(1, "of 'c', snapshot 's', 'fork'", "repair", "segments", "--confirm");
        Assert.Equal(before, Verbs.Hashes(_site.Data));
        await _site.ExpectAsync(0, "repaired", "repair", "segments", "--accept-data-loss");
        await _site.ExpectAsync(0, "nothing to repair", "repair", "segments");

        await _site.StartAsync();
        Assert.Equal(("3", "3"), (await _site.KeysAsync("c"), await _site.KeysAsync("fork")));
        await _site.ExpectAsync(0, "1 row", "backup", "c", "--to", _site.PathOf("backup"));
        await _site.UntilErasedAsync("c-row-1");
        await _site.UntilAsync("kind=\"damaged_file\"} 0", () => _site.PageAsync("/metrics"));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Restored_file_is_used_again(bool whileRunning)
    {
        var file = Assert.Single(_site.FilesWith("c-row-1"));
        File.Copy(file, _site.PathOf("copy"));
        await DamageAsync(file);
        await (whileRunning ? Task.CompletedTask : _site.StopAsync());

        File.Move(_site.PathOf("copy"), file, overwrite: true);
        if (!whileRunning)
        {
            await _site.ExpectAsync(0, "RESTORED", "repair", "segments", "--confirm");
            await _site.StartAsync();
        }

        await _site.UntilAsync("1 2 3", () => _site.KeysAsync("c"));
        await _site.UntilAsync("kind=\"damaged_file\"} 0", () => _site.PageAsync("/metrics"));
    }

    [Fact]
    public async Task Deleted_rows_return_only_with_a_consent_of_their_own()
    {
        await DamageAsync(Assert.Single(Directory.GetFiles(Path.Combine(_site.Data, "objects/deletes"), "*", SearchOption.AllDirectories)));
        await _site.StopAsync();

        await _site.ExpectAsync(1, "REVIVES", "repair", "segments", "--accept-data-loss");
        await _site.ExpectAsync(0, "repaired", "repair", "segments", "--accept-undelete");

        await _site.StartAsync();
        Assert.Equal("1 2 3 4", await _site.KeysAsync("c"));
    }

    private async Task DamageAsync(string file)
    {
        await _site.StopAsync();
        Verbs.Flip(file, (int)new FileInfo(file).Length - FooterBytes - 1);
        await _site.StartAsync();
        await _site.UntilAsync(Command, () => _site.KeysAsync("c"));
    }

    /// <summary>Returns when the shared log has been truncated past a new row of the other collection.</summary>
    private async Task PassThroughLogAsync(int key)
    {
        await _site.InsertAsync("other", key);
        await _site.FlushAsync("other");
        await _site.UntilErasedAsync($"other-row-{key}", "logs");
    }
}
