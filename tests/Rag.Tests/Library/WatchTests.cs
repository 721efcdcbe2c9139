using System.Collections.Concurrent;
using MiniMilvus.Client;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Tests.Library;

public sealed partial class WatchTests(LibraryServer server) : IClassFixture<LibraryServer>, IAsyncLifetime
{
    private const string Old = "The code is 1111.", New = "The code is 2222.";

    private readonly string _alias = server.NewAlias();
    private readonly ConcurrentQueue<string> _warnings = new();
    private readonly CancellationTokenSource _stop = new();
    private DocumentLibrary _library = null!;
    private Task _watching = Task.CompletedTask;
    private bool _isDiskFull;

    private string Root => Path.Combine(server.FolderOf(_alias), "f");

    private IEnumerable<string> Indexed => _library.Sources[0].Files.Where(f => f.Passages > 0).Select(f => f.Path);

    public ValueTask InitializeAsync()
    {
        Write("a.txt", Old);
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        server.Model.BeforeEmbedding = _ => Task.CompletedTask;
        await _stop.CancelAsync();
        await _watching;
        _library.Dispose();
        _stop.Dispose();
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("a.txt", false)]
    public async Task Saving_by_rename_and_deleting_change_the_index(string source, bool isRecursive)
    {
        await StartAsync(source, isRecursive ? folder => new(folder) : null);
        Write("a.txt.tmp", New);
        File.SetLastWriteTimeUtc(At("a.txt.tmp"), File.GetLastWriteTimeUtc(At("a.txt"))); // invisible to a rescan
        File.Move(At("a.txt.tmp"), At("a.txt"), overwrite: true);
        await UntilTextAsync("a.txt", New);
        File.Delete(At("a.txt"));
        await UntilTextAsync("a.txt", null);
        await UntilAsync(() => _library.Status.IsComplete);
        Assert.Equal([("a.txt", 1, 1), ("a.txt", 0, 0)], _library.Updates.Select(u => (u.Path, u.Passages, u.Embedded)));
        Assert.Empty(_warnings);
    }

    [Fact]
    public async Task Renames_and_restarts_embed_nothing()
    {
        Write("old/b.txt", "Oars are ash.");
        await StartAsync();
        var before = server.Model.Embedded;
        File.Move(At("a.txt"), At("z.txt"));
        Directory.Move(At("old"), At("young"));
        await UntilAsync(() => Indexed.SequenceEqual(["young/b.txt", "z.txt"]));
        await _stop.CancelAsync();
        await _watching;
        File.Move(At("z.txt"), At("zz.txt"));
        using var restarted = await server.OpenAsync(_alias);
        Assert.False(restarted.Status.IsComplete);
        await restarted.RefreshAsync(null, default);
        Assert.Equal(["young/b.txt", "zz.txt"], restarted.Sources[0].Files.Select(f => f.Path));
        Assert.Equal(before, server.Model.Embedded);
    }

    [Theory]
    [InlineData(FileShare.None)]
    [InlineData(FileShare.ReadWrite)]
    public async Task Locked_or_half_written_file_is_indexed_when_it_is_closed(FileShare share)
    {
        await StartAsync();
        await using (var file = new FileStream(At("a.txt"), FileMode.Create, FileAccess.Write, OperatingSystem.IsLinux() ? share : 0, 0))
        {
            await file.WriteAsync("The code "u8.ToArray());
            await PassAnotherEditAsync();
            await _library.RefreshAsync(null, default);
            Assert.Equal(Old, await TextAsync("a.txt"));
            await file.WriteAsync("is 2222."u8.ToArray());
        }
        await UntilTextAsync("a.txt", New);
    }

    [Fact]
    public async Task Unparsable_file_keeps_its_version_only_while_a_save_may_be_in_progress()
    {
        await StartAsync();
        Scramble("a.txt", modified: DateTime.UtcNow.AddHours(1));
        await PassAnotherEditAsync();
        Assert.Equal(Old, await TextAsync("a.txt"));
        File.SetLastWriteTimeUtc(At("a.txt"), DateTime.UtcNow.AddMinutes(-1));
        await UntilAsync(() => _library.Status.IsComplete);
        Assert.Null(await TextAsync("a.txt"));
        Assert.Equal([$"{Root}: a.txt: not text, despite its extension; the previous version is withdrawn"], _warnings);
    }

    [Fact]
    public async Task Document_that_has_only_markup_left_loses_its_old_text()
    {
        await StartAsync();
        Write("page.html", $"<html><body><p>{New}</p></body></html>");
        await UntilTextAsync("page.html", $"<html><body><p>{New}</p></body></html>");
        Write("page.html", "<html><body></body></html>");
        await UntilTextAsync("page.html", "<html><body></body></html>");
    }

    [Fact]
    public async Task Edit_overtakes_a_checkout()
    {
        var count = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 10_000 : 200;
        await StartAsync();
        var (reached, held) = (new TaskCompletionSource(), new TaskCompletionSource());
        server.Model.BeforeEmbedding = _ => reached.TrySetResult() ? held.Task.WaitAsync(_stop.Token) : Task.CompletedTask;
        for (var i = 0; i < count; i++)
        {
            Write($"../checkout/{i % 50}/{i}.txt", $"Page {i}.");
        }
        Directory.Move(At("../checkout"), At("checkout"));
        await reached.Task;
        Write("a.txt", New);
        await UntilTextAsync("a.txt", New);
        Assert.False(_library.Status.IsComplete);
        held.SetResult();
        await UntilAsync(() => _library.Status.IsComplete);
        Assert.Equal(count + 1, await _library.CountPassagesAsync(default));
        Directory.Delete(At("checkout"), recursive: true);
        await UntilAsync(() => Indexed.Count() == 1 && _library.Status.IsComplete);
        Assert.Equal(1, await _library.CountPassagesAsync(default));
    }

    [Fact]
    public async Task Slow_update_does_not_overwrite_a_later_save()
    {
        await StartAsync();
        server.Model.BeforeEmbedding = async texts =>
        {
            if (texts.Any(t => t.Contains(Old, StringComparison.Ordinal)))
            {
                Write("young/b.txt", New);
                await PassAnotherEditAsync();
            }
        };
        Write("../young/b.txt", $"{Old} Really.");
        Directory.Move(At("../young"), At("young"));
        await UntilAsync(() => _library.Updates.Count(u => u.Path == "young/b.txt") >= 2);
        Assert.Equal(New, await TextAsync("young/b.txt"));
    }

    [Fact]
    public async Task Overflow_triggers_a_rescan()
    {
        DeafWatcher? watcher = null;
        await StartAsync(create: _ => watcher = new DeafWatcher(server.FolderOf(_alias + "-elsewhere")));
        Write("b.txt", New);
        watcher!.Overflow();
        await UntilAsync(() => _library.Status.IsComplete);
        Assert.Equal(New, await TextAsync("b.txt"));
    }

    [Fact]
    public async Task Exhausted_inotify_limit_falls_back_to_polling()
    {
        await StartAsync(create: _ => throw new IOException("inotify limit reached"));
        await PassAnotherEditAsync();
        Assert.Contains("polling", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unreachable_folder_is_kept_and_its_replacement_is_followed()
    {
        await StartAsync();
        Directory.Move(Root, Root + "-away");
        await UntilAsync(() => !_warnings.IsEmpty);
        Directory.CreateDirectory(Root + "-mount").LastWriteTimeUtc = DateTime.UnixEpoch;
        Directory.Move(Root + "-mount", Root);
        await _library.RefreshAsync(null, default);
        Assert.Equal(Old, await TextAsync("a.txt"));
        Assert.Single(_warnings);
        Write("b.txt", New);
        await UntilAsync(() => _library.Sources[0].Files is [{ Path: "b.txt" }]);
    }

    [Fact]
    public async Task Unmounted_subfolder_is_kept_but_an_emptied_one_is_not()
    {
        Write("volume/b.txt", New);
        await StartAsync();
        await _stop.CancelAsync();
        await _watching;
        File.Delete(At("volume/b.txt"));
        Directory.SetLastWriteTimeUtc(At("volume"), DateTime.UnixEpoch);
        await _library.RefreshAsync(null, default);
        Assert.Equal(New, await TextAsync("volume/b.txt"));
        Directory.SetLastWriteTimeUtc(At("volume"), DateTime.UtcNow);
        await _library.RefreshAsync(null, default);
        Assert.Equal(["a.txt"], Indexed);
    }

    [Fact]
    public async Task Hidden_ignored_key_linked_and_store_files_are_not_indexed()
    {
        Write(".gitignore", "private/\n");
        Write("../.git", "");
        Write("../.gitignore", "*.log\n");
        await StartAsync();
        foreach (var path in (string[])[".env", ".svn/a.txt", "private/a.md", "store/a.txt", "../outside/a.txt", "a.pem", "a.log"])
        {
            Write(path, New);
        }
        Write("id_ed25519", "-----BEGIN OPENSSH PRIVATE KEY-----\nbm90IGEga2V5\n");
        File.CreateSymbolicLink(At("link.txt"), At("../outside/a.txt"));
        File.CreateSymbolicLink(At("self"), At("self"));
        Directory.CreateSymbolicLink(At("out"), At("../outside"));
        Directory.CreateSymbolicLink(At("cycle"), Root);
        await PassAnotherEditAsync();
        await _library.RefreshAsync(null, default);
        Assert.Equal(["a.txt", "other.txt"], Indexed);
        Assert.Contains(new SourceFile("link.txt", 0, SkippedFiles.Link), _library.Sources[0].Files);
        Write(".gitignore", "a.txt\n");
        await UntilAsync(() => Indexed.SequenceEqual(["other.txt", "private/a.md"]));
    }

    [Fact]
    public async Task Edit_during_an_outage_is_retried_and_reported_once()
    {
        using var network = new Network();
        using var channel = server.Channel(network);
        using var client = new MilvusClient(channel);
        await StartAsync(client: client);
        network.IsDown = true;
        Write("a.txt", New);
        await UntilAsync(() => !_warnings.IsEmpty && network.Failures > 1);
        Assert.False(_library.Status.IsComplete);
        network.IsDown = false;
        await UntilAsync(() => _library.Status.IsComplete);
        Assert.Equal(New, await TextAsync("a.txt"));
        Assert.Single(_warnings);
    }

    [Fact]
    public async Task File_that_the_model_rejects_does_not_block_its_batch()
    {
        await StartAsync();
        server.Model.BeforeEmbedding = texts =>
            texts.Any(t => t.Contains("Bad.", StringComparison.Ordinal)) ? throw new IOException("rejected") : Task.CompletedTask;
        server.Write(_alias, ("young/a.txt", "Bad."), ("young/b.txt", New));
        Directory.Move(At("../young"), At("young"));
        await UntilAsync(() => _library.Status is { PendingVectors: 1, VectorProblem: "young/a.txt: rejected" });
        Assert.Equal("Bad.", await TextAsync("young/a.txt"));
        Assert.False(_library.Status.IsComplete);
        server.Model.BeforeEmbedding = _ => Task.CompletedTask;
        await UntilAsync(() => _library.Status is { IsComplete: true, VectorProblem: null });
        Assert.Single(_warnings);
    }

    internal static Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!await condition())
        {
            await Task.Delay(30, timeout.Token);
        }
    }

    private async Task StartAsync(string source = "", Func<string, FileSystemWatcher>? create = null, MilvusClient? client = null)
    {
        File.SetLastWriteTimeUtc(At("a.txt"), DateTime.UnixEpoch);
        _library = await server.OpenAsync(
            _alias, client: client,
            configure: o => o with { DataFolder = At("store"), CreateWatcher = create, IsDiskFull = () => _isDiskFull });
        await _library.AddFolderAsync(At(source), null, default);
        _watching = _library.WatchAsync(_warnings.Enqueue, _stop.Token);
        await UntilAsync(() => _library.Status.IsComplete);
    }

    /// <summary>Gives earlier events their turn, without a fixed delay.</summary>
    private Task PassAnotherEditAsync()
    {
        var text = $"Edit {server.NewAlias()}.";
        Write("other.txt", text);
        return UntilTextAsync("other.txt", text);
    }

    private string At(string path) => Path.GetFullPath(Path.Combine(Root, path));

    private void Write(string path, string text) => server.Write(_alias, (At(path), text));

    private async Task<string?> TextAsync(string path) => (await _library.OpenAsync(_library.Sources[0].Id, path, default))?.Text;

    private Task UntilTextAsync(string path, string? text) => UntilAsync(async () => await TextAsync(path) == text);

    private sealed class DeafWatcher(string folder) : FileSystemWatcher(folder)
    {
        public void Overflow() => OnError(new ErrorEventArgs(new InternalBufferOverflowException()));
    }

    private sealed class Network() : DelegatingHandler(new SocketsHttpHandler())
    {
        public bool IsDown { get; set; }

        public bool IsReadOnly { get; set; }

        public int Failures { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            IsDown || (IsReadOnly && request.RequestUri!.Segments[^1] is "Upsert" or "Delete")
                ? throw new InvalidOperationException($"Failure {++Failures}")
                : base.SendAsync(request, cancellationToken);
    }
}
