using System.Globalization;
using System.Runtime.Versioning;
using MiniMilvus.Client;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Library;

/// <content>Files that become secret, a store that cannot be written, and the use of inotify.</content>
public sealed partial class WatchTests
{
    private static readonly string[] Secret =
        ["armored.md", "binary.md", "closed/a.md", "deleted.md", "denied.md", "emptied.md", "excluded.md", "ignored/a.md", "large.md"];

    [Fact]
    [SupportedOSPlatform("linux")]
    public async Task Files_that_become_secret_are_deleted_from_the_store_and_reported_by_reason()
    {
        Tools.RequireLinux();
        await StartWithSecretsAsync();
        MakeSecret();
        await UntilAsync(async () => await _library.CountPassagesAsync(default) == 1 && _library.Status.IsComplete);
        Assert.Equal(
            [
                (true, "armored.md"), (true, "large.md"), (true, "binary.md"), (true, "closed/ denied.md"),
                (false, "emptied.md"), (false, ".git/ .gitignore"), (false, "excluded.md ignored/"),
            ],
            _library.Sources[0].Skipped.Select(g => (g.IsFailure, string.Join(' ', g.Paths))));
        Unlock();
        await UntilAsync(() => Indexed.SequenceEqual(["a.txt", "closed/a.md", "denied.md"]));
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    public async Task Files_that_became_secret_while_unwatched_are_not_served_before_the_next_scan()
    {
        Tools.RequireLinux();
        await StartWithSecretsAsync();
        await _stop.CancelAsync();
        await _watching;
        MakeSecret();
        using var restarted = await server.OpenAsync(_alias);
        Assert.Equal(["a.txt"], await FoundAsync(restarted));
        Assert.Equal(["a.txt"], await FoundAsync(_library));
        Assert.Null(await TextAsync("binary.md"));
        Unlock();
        await restarted.RefreshAsync(null, default);
        Assert.Equal(["a.txt", "closed/a.md", "denied.md"], await FoundAsync(restarted));
        Assert.Equal(3, await restarted.CountPassagesAsync(default));
    }

    [Fact]
    public async Task Withdrawn_file_is_not_served_while_its_delete_fails()
    {
        using var network = new Network();
        using var channel = server.Channel(network);
        using var client = new MilvusClient(channel);
        await StartAsync(client: client);
        network.IsReadOnly = true;
        Scramble("a.txt", DateTime.UnixEpoch);
        Write("b.txt", New);
        await UntilAsync(() => _library.Sources[0].Skipped.Length == 2);
        Assert.Equal(
            ["could not be stored", "withdrawn, but not yet deleted from the store"],
            _library.Sources[0].Skipped.Select(g => g.Reason.Split(':')[0]));
        Assert.Empty(await FoundAsync(_library));
        Assert.Empty(Indexed);
        Assert.Equal(1, await _library.CountPassagesAsync(default));
        network.IsReadOnly = false;
        await UntilAsync(() => _library.Status.IsComplete);
        Assert.Equal(["b.txt"], await FoundAsync(_library));
        Assert.Equal(1, await _library.CountPassagesAsync(default));
    }

    [Fact]
    public async Task Change_found_by_a_rescan_withdraws_the_old_version_before_the_new_one_is_stored()
    {
        using var network = new Network();
        using var channel = server.Channel(network);
        using var client = new MilvusClient(channel);
        _library = await server.OpenAsync(_alias, client: client);
        await _library.AddFolderAsync(Root, null, default);
        Write("a.txt", New);
        File.SetLastWriteTimeUtc(At("a.txt"), DateTime.UnixEpoch);
        network.IsDown = true;
        await Assert.ThrowsAnyAsync<Exception>(() => _library.RefreshAsync(null, default));
        network.IsDown = false;
        Assert.Empty(await FoundAsync(_library));
    }

    [Fact]
    public async Task Nearly_full_disk_takes_deletes_and_postpones_new_text()
    {
        Write("deleted.txt", Old);
        Write("edited.txt", Old);
        await StartAsync();
        _isDiskFull = true;
        File.Delete(At("deleted.txt"));
        Write("edited.txt", New);
        Write("new.txt", New);
        await _library.RefreshAsync(null, default);
        Assert.Equal(1, await _library.CountPassagesAsync(default));
        Assert.True(_library.Sources[0].Skipped is [{ Reason: SkippedFiles.DiskFull, IsFailure: true, Paths: ["edited.txt", "new.txt"] }]);
        _isDiskFull = false;
        await _library.RefreshAsync(null, default);
        Assert.Equal(["a.txt", "edited.txt", "new.txt"], await FoundAsync(_library));
    }

    [Fact]
    public async Task Only_indexed_folders_are_watched_and_a_recreated_source_keeps_one_instance()
    {
        Tools.RequireLinux();
        string[] folders = ["..", "kept", "later/sub", "node_modules/a", "out/a", ".cache", "store"];
        Array.ForEach(folders, folder => Directory.CreateDirectory(At(folder)));
        Write(".gitignore", "out/\n");
        await StartAsync();
        Assert.Equal("1 1 1 0 0 0 0", await WatchersAsync(folders));
        Write(".gitignore", "later/\n");
        await UntilAsync(async () => await WatchersAsync(folders) == "1 1 0 0 1 0 0");
        Directory.Delete(Root, recursive: true);
        Write("a.txt", New);
        await UntilTextAsync("a.txt", New);
        await UntilAsync(async () => await WatchersAsync("..", ".") == "1 1");
        await _stop.CancelAsync();
        await _watching;
        Assert.Equal("0 0", await WatchersAsync("..", "."));
    }

    private static async Task<IEnumerable<string>> FoundAsync(DocumentLibrary library) =>
        (await library.AskWithRankingAsync("What is the code?", default)).Ranking.Select(c => c.Passage.Path).Distinct().Order();

    /// <summary>The number of this process's inotify instances that watch each folder.</summary>
    private async Task<string> WatchersAsync(params string[] folders)
    {
        var limit = TimeSpan.FromMinutes(1);
        var (_, inodes) = await Tools.RunAsync(limit, "stat", ["-c", "%i", .. folders], Root);
        var (_, watches) = await Tools.RunAsync(limit, "grep", ["-rhs", "^inotify", $"/proc/{Environment.ProcessId}/fdinfo"]);
        return string.Join(
            ' ', inodes.Trim().Split('\n').Select(i => watches.AsSpan().Count($" ino:{ulong.Parse(i, CultureInfo.InvariantCulture):x} ")));
    }

    private async Task StartWithSecretsAsync()
    {
        Array.ForEach(Secret, path => Write(path, $"The code is in {path}."));
        Write(".git/info/exclude", "");
        await StartAsync();
        Assert.Equal(Secret.Prepend("a.txt"), await FoundAsync(_library));
    }

    [SupportedOSPlatform("linux")]
    private void MakeSecret()
    {
        Write("armored.md", "-----BEGIN PGP MESSAGE-----\n\njA0ECQMC\n-----END PGP MESSAGE-----\n");
        Scramble("binary.md", DateTime.UnixEpoch);
        File.SetUnixFileMode(At("closed"), UnixFileMode.None);
        File.SetUnixFileMode(At("denied.md"), UnixFileMode.None);
        File.Delete(At("deleted.md"));
        Write("emptied.md", "\n");
        Write(".git/info/exclude", "excluded.md\n");
        Write(".gitignore", "ignored\n");
        using var large = File.OpenWrite(At("large.md"));
        large.SetLength(DocumentReader.BytesMax + 1);
    }

    [SupportedOSPlatform("linux")]
    private void Unlock()
    {
        File.SetUnixFileMode(At("closed"), File.GetUnixFileMode(Root));
        File.SetUnixFileMode(At("denied.md"), File.GetUnixFileMode(At("a.txt")));
    }

    private void Scramble(string path, DateTime modified)
    {
        File.WriteAllBytes(At(path), [.. Enumerable.Range(0, 999).Select(b => (byte)(b * 37))]);
        File.SetLastWriteTimeUtc(At(path), modified);
    }
}
