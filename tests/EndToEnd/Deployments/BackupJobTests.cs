namespace MiniMilvus.EndToEnd;

/// <summary>The script of the chart's backup job, with stand-ins for the command and the date. Each run is the next night.</summary>
public sealed class BackupJobTests : IDisposable
{
    private const int BackupBytes = 1 << 20;

    /// <summary>Writes like <c>backup --all</c>, which removes its folder after a failure.</summary>
    private const string Command = """
        #!/bin/sh
        [ "$*" = "backup --all --to unfinished" ] && mkdir unfinished unfinished/objects || exit 2
        head -c $BYTES /dev/zero > unfinished/objects/rows || { rm -r unfinished; exit 1; }
        case $OUTCOME in
          outage) rm -r unfinished; exit 3 ;;
          error) rm -r unfinished; exit 1 ;;
          crash) kill -9 $$ ;;
          kill) kill -9 $PPID $$ ;;
          overlap) OUTCOME=complete sh "$SCRIPT" 7; [ $? = 75 ] || exit 2 ;;
        esac
        : > unfinished/objects/catalog.json
        [ $OUTCOME != incomplete ]
        """;

    private readonly DataFolder _folder = new(isUnderTest: false);
    private string _root;
    private int _night;

    public BackupJobTests() => _root = _folder.Data;

    private string Volume => Directory.CreateDirectory(Path.Combine(_root, "backups")).FullName;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Bad_nights_keep_all_complete_backups_and_the_newest_incomplete_one()
    {
        Tools.Require("flock");
        await RunAsync("complete", 0, nights: 8);
        await RunAsync("incomplete", 1, nights: 3);
        AssertHolds(complete: [2, 3, 4, 5, 6, 7, 8], incomplete: [11]);

        await RunAsync("outage", 3);
        await RunAsync("error", 1);
        await RunAsync("crash", 137);
        AssertHolds(complete: [2, 3, 4, 5, 6, 7, 8], incomplete: [11]);

        await RunAsync("complete", 0);
        AssertHolds(complete: [3, 4, 5, 6, 7, 8, 15], incomplete: []);
    }

    [Fact]
    public async Task Incomplete_backups_use_only_the_places_that_complete_ones_leave()
    {
        Tools.Require("flock");
        await RunAsync("incomplete", 1, nights: 9);
        AssertHolds(complete: [], incomplete: [2, 3, 4, 5, 6, 7, 8, 9]);

        await RunAsync("complete", 0, nights: 2);
        AssertHolds(complete: [10, 11], incomplete: [5, 6, 7, 8, 9]);
    }

    [Fact]
    public async Task Killed_job_leaves_no_backup_and_the_next_one_cleans_up()
    {
        Tools.Require("flock");
        await RunAsync("complete", 0, nights: 7);
        await RunAsync("kill", 137);
        AssertHolds(complete: [1, 2, 3, 4, 5, 6, 7], incomplete: [], "unfinished");

        await RunAsync("complete", 0);
        AssertHolds(complete: [2, 3, 4, 5, 6, 7, 9], incomplete: []);
    }

    [Fact]
    public async Task Second_job_does_not_disturb_a_running_one()
    {
        Tools.Require("flock");
        await RunAsync("overlap", 0);
        AssertHolds(complete: [1], incomplete: []);
    }

    [Fact]
    public async Task Incomplete_backups_of_release_0_7_0_do_not_count_as_complete()
    {
        Tools.Require("flock");
        const string Damaged = """ "collection \u0027a\u0027 of database \u0027default\u0027, whose files are damaged; run doctor", """;
        for (_night = 1; _night <= 10; _night++)
        {
            // The description shows that a user's text cannot mark a backup as incomplete.
            var objects = Directory.CreateDirectory($"{Volume}/backup-{TimeOf(_night)}/objects").FullName;
            await File.WriteAllTextAsync($"{objects}/catalog.json", $$"""
                {
                  "Access": { "Description": {{Damaged}} },
                  "LeftOut": [
                    {{(_night > 7 ? Damaged : "")}}"idempotency keys, subscription tokens and past states of rows"
                  ]
                }MMOBJ{{'\0'}}
                """);
        }

        Directory.CreateDirectory($"{Volume}/backup-kept-by-hand");
        await RunAsync("complete", 0);
        AssertHolds(complete: [2, 3, 4, 5, 6, 7, 12], incomplete: [], "backup-kept-by-hand");
    }

    [Fact]
    public async Task Full_volume_costs_incomplete_backups_but_never_a_complete_one()
    {
        await using var disk = await SmallDisk.MountAsync((8 * BackupBytes) + (BackupBytes / 2));
        _root = disk.Data;
        await RunAsync("complete", 0, nights: 7);
        await RunAsync("incomplete", 1);
        AssertHolds(complete: [1, 2, 3, 4, 5, 6, 7], incomplete: [8]);

        await RunAsync("complete", 0);
        AssertHolds(complete: [2, 3, 4, 5, 6, 7, 9], incomplete: []);

        disk.Squeeze();
        await RunAsync("complete", 1, nights: 2);
        AssertHolds(complete: [2, 3, 4, 5, 6, 7, 9], incomplete: []);
    }

    [Fact]
    public async Task Full_volume_keeps_its_only_backup_even_if_that_is_incomplete()
    {
        await using var disk = await SmallDisk.MountAsync(BackupBytes + (BackupBytes / 2));
        _root = disk.Data;
        await RunAsync("incomplete", 1, nights: 2);
        AssertHolds(complete: [], incomplete: [1]);
    }

    private static string TimeOf(int night) => $"202701{night:00}T030000Z";

    private void AssertHolds(int[] complete, int[] incomplete, params string[] others) => Assert.Equal(
        complete.Select(n => $"backup-{TimeOf(n)}").Concat(incomplete.Select(n => $"incomplete-{TimeOf(n)}")).Concat(others).Order(),
        Directory.GetDirectories(Volume).Select(folder => Path.GetFileName(folder)).Order());

    private async Task RunAsync(string outcome, int expectedCode, int nights = 1)
    {
        var (script, bin) = (Path.Combine(ControlPlane.Chart, "files/backup.sh"), _folder.Path);

        // A shell writes the programs, because a file that this process has written can be busy in a concurrent fork.
        const string Job = """
            printf %s "$COMMAND" > minimilvus; printf '#!/bin/sh\necho $NIGHT' > date; chmod +x minimilvus date
            cd "$VOLUME" && sh -c "$(cat "$SCRIPT")" backup.sh 7
            code=$?
            flock .lock true # A killed command may still hold the lock.
            exit $code
            """;
        for (var i = 0; i < nights; i++)
        {
            var (code, output) = await Tools.RunAsync(TimeSpan.FromMinutes(1), "sh", ["-c", Job], bin,
                ("PATH", $"{bin}:{Environment.GetEnvironmentVariable("PATH")}"), ("MINIMILVUS_APP", bin), ("MINIMILVUS_ROOT", _root),
                ("VOLUME", Volume), ("SCRIPT", script), ("COMMAND", Command), ("OUTCOME", outcome), ("BYTES", $"{BackupBytes}"),
                ("NIGHT", TimeOf(++_night)));
            Assert.True(code == expectedCode, $"night {_night}: expected exit code {expectedCode}, found {code}: {output}");
        }
    }
}
