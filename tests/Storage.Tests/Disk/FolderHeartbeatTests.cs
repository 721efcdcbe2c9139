using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Tests.Disk;

/// <summary>A folder that no lock protects, or that two machines have mounted, has one owner all the same.</summary>
public sealed class FolderHeartbeatTests : IDisposable
{
    private const string First = "a.example.org/17/elsewhere", Second = "b.example.org/17/elsewhere";
    private readonly TemporaryFolder _folder = new();
    private readonly ManualTime _time = new();
    private readonly List<Exception> _lost = [];

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task An_owner_that_beats_keeps_the_folder_and_the_second_is_told_who()
    {
        await using var owner = await RunAsync(BeginAsync(First));
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(() => RunAsync(BeginAsync(Second)));
        Assert.Equal(ErrorKind.Conflict, refused.Kind);
        Assert.Contains(First, refused.Message, StringComparison.Ordinal);
        Assert.Contains(_folder.Path, refused.Message, StringComparison.Ordinal);
        Assert.Empty(_lost);
    }

    [Fact]
    public async Task A_record_that_nobody_renews_is_a_dead_owners()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, FolderHeartbeat.FileName), $"{First} 7");
        var began = _time.GetTimestamp();
        await using var next = await RunAsync(BeginAsync(Second));
        Assert.True(_time.GetElapsedTime(began) >= FolderHeartbeat.Silence, "it waited until it was sure");
    }

    /// <summary>The steady clock stands still while a machine sleeps, and another may take the folder meanwhile.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task After_a_sleep_the_folder_is_owned_again_when_nobody_else_is_found(bool isLost)
    {
        await using var owner = await RunAsync(BeginAsync(First));
        Assert.True(owner.IsHeld);
        _time.WallStep = TimeSpan.FromHours(1);
        Assert.False(owner.IsHeld);
        if (isLost)
        {
            await File.WriteAllTextAsync(Path.Combine(_folder.Path, FolderHeartbeat.FileName), $"{Second} 0");
        }

        Assert.Equal(!isLost, await owner.ConfirmAsync(default));
        Assert.Equal(!isLost, owner.IsHeld);
    }

    [Fact]
    public async Task An_owner_that_was_taken_for_dead_ends_at_its_next_beat()
    {
        await using var owner = await RunAsync(BeginAsync(First));
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, FolderHeartbeat.FileName), $"{Second} 0");
        await PassAsync(() => _lost.Count > 0);
        Assert.Equal(ErrorKind.Conflict, Assert.IsType<MiniMilvusException>(Assert.Single(_lost)).Kind);
        Assert.Contains(
            Second, await File.ReadAllTextAsync(Path.Combine(_folder.Path, FolderHeartbeat.FileName)), StringComparison.Ordinal);
    }

    /// <summary>It stood still, say. From then on it may have a successor, whom it notices only at its next beat.</summary>
    [Fact]
    public async Task Ownership_ends_where_the_last_beat_is_so_old_that_others_take_the_folder()
    {
        await using var owner = await RunAsync(BeginAsync(First));
        Assert.True(owner.IsHeld);
        Directory.Delete(_folder.Path, recursive: true); // the mount is gone
        await PassAsync(() => !owner.IsHeld);
        await PassAsync(() => _lost.Count > 0);
        Directory.CreateDirectory(_folder.Path);
    }

    [Fact]
    public async Task Of_two_that_begin_at_once_one_goes_on()
    {
        Task<FolderHeartbeat>[] both = [BeginAsync(First), BeginAsync(Second)];
        await PassAsync(() => both.All(b => b.IsCompleted));
        var one = Assert.Single(both, b => b.IsCompletedSuccessfully);
        await (await one).DisposeAsync();
    }

    [Fact]
    public async Task A_clean_end_lets_the_next_owner_begin_at_once()
    {
        await (await RunAsync(BeginAsync(First))).DisposeAsync();
        var began = _time.GetTimestamp();
        await using var next = await RunAsync(BeginAsync(Second));
        Assert.Equal(FolderHeartbeat.Interval, _time.GetElapsedTime(began));
    }

    private Task<FolderHeartbeat> BeginAsync(string self) => FolderHeartbeat.BeginAsync(_folder.Path, self, _time, _lost.Add, default);

    private async Task<FolderHeartbeat> RunAsync(Task<FolderHeartbeat> beginning)
    {
        await PassAsync(() => beginning.IsCompleted);
        return await beginning;
    }

    /// <summary>A beat at a time, each when somebody waits for it.</summary>
    private async Task PassAsync(Func<bool> isOver)
    {
        while (!isOver())
        {
            await Task.WhenAny(_time.DueWithinAsync(FolderHeartbeat.Interval), Task.Delay(20));
            if (!isOver())
            {
                _time.Advance(FolderHeartbeat.Interval);
                await Task.Yield();
            }
        }
    }
}
