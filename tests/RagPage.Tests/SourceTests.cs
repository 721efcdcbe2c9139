using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace MiniMilvus.RagPage.Tests;

/// <summary>Adding, listing, selecting and removing sources.</summary>
[Collection(BrowserCollection.Name)]
public sealed class SourceTests(Browser browser)
{
    [Fact]
    public Task Dropped_files_are_listed_and_skipped_ones_share_one_line_that_expands() => browser.RunAsync(async world =>
    {
        await world.DropAsync(("manual.md", PageWorld.Manual), ("logo.png", "\u0089PNG"), ("photo.png", "\u0089PNG"));
        await Expect(world.Page.Locator(".files li")).ToHaveTextAsync(["manual.md4"]);
        await Expect(world.Page.Locator(".indexed summary")).ToHaveTextAsync("1 file, 4 passages");
        await Expect(world.Page.Locator("#status")).ToContainTextAsync("4 passages");
        await Expect(world.Page.Locator(".skipped")).ToHaveTextAsync("2 files skipped, 2 with errors");
        await world.Page.Locator("#notices").GetByText("Dismiss").ClickAsync();
        await world.Page.Locator(".skipped summary").ClickAsync();
        await Expect(world.Page.Locator(".skipped li")).ToHaveTextAsync(["no text in it (2)logo.pngphoto.png"]);
        await world.Page.GetByLabel("Remove logo.png").ClickAsync();
        await Expect(world.Page.Locator(".skipped li")).ToHaveTextAsync(["no text in it (1)logo.pngUndophoto.png"]);
    });

    [Fact]
    public Task Drop_reports_replaced_and_repeated_names() => browser.RunAsync(
        async world =>
        {
            await world.DropAsync(("a.txt", "Two"), ("b.txt", "One"), ("own.txt", "One"));
            await Expect(world.Page.Locator("#notices span")).ToHaveTextAsync(["Replaced the earlier a.txt."]);
            await world.DropAsync(("c.txt", "One"), ("c.txt", "Two"));
            await Expect(world.Page.Locator("#notices span"))
                .ToHaveTextAsync(["Several files are named c.txt. All are kept, with numbers."]);
        },
        world =>
        {
            world.Library.Add("m", "manuals", "/manuals", ("own.txt", "One"));
            world.Library.Add("dropped", "Dropped files", null, ("a.txt", "One"));
        });

    [Fact]
    public Task File_that_is_dropped_after_its_folder_is_reported_as_a_second_copy() => browser.RunAsync(
        async world =>
        {
            await world.DropAsync(("plan.md", "We leave at ten"));
            await Expect(world.Page.Locator("#notices")).ToContainTextAsync("Both are kept and searched: plan.md and trip/plan.md.");
        },
        world => world.Library.Add("dropped", "Dropped files", null, ("trip/plan.md", "We leave at nine")));

    [Fact]
    public Task Failed_replacement_is_in_view_on_a_phone_and_is_not_reported_as_replaced() => browser.RunAsync(
        async world =>
        {
            await world.Page.SetViewportSizeAsync(360, 640);
            await world.DropAsync(("a.txt", "Two"));
            await Expect(world.Page.Locator("#jobs .bad")).ToBeInViewportAsync();
            await Expect(world.Page.Locator("#notices")).ToBeEmptyAsync();
        },
        world =>
        {
            world.Library.Add("dropped", "Dropped files", null, ("a.txt", "One"));
            world.Library.Reading = Task.FromException(new IOException("Not replaced."));
        });

    [Fact]
    public Task Reason_for_an_unreadable_first_upload_is_in_view_on_a_phone() => browser.RunAsync(async world =>
    {
        await world.Page.SetViewportSizeAsync(360, 640);
        await world.DropAsync(("scan.png", "\u0089PNG"));
        await Expect(world.Page.Locator("#notices .bad")).ToHaveTextAsync("Not read: scan.png (no text in it).");
        await Expect(world.Page.Locator("#notices .bad")).ToBeInViewportAsync();
        await Expect(world.Page.Locator(".skipped strong")).ToBeVisibleAsync();
    });

    [Fact]
    public Task Warning_of_a_reader_is_shown_with_its_file() => browser.RunAsync(async world =>
    {
        world.Library.Warning = "struck text is left out";
        await world.DropAsync(("fees.pdf", "A berth costs $49."));
        await Expect(world.Page.Locator(".files .warning")).ToHaveTextAsync("struck text is left out");
    });

    [Fact]
    public Task Detected_encoding_is_mentioned_without_a_warning() => browser.RunAsync(async world =>
    {
        world.Library.DetectedEncoding = "windows-1252";
        await world.DropAsync(("fees.txt", "A berth costs £49."));
        await Expect(world.Page.Locator(".files .encoding")).ToHaveTextAsync("read as windows-1252");
        await Expect(world.Page.Locator(".files .warning")).ToHaveCountAsync(0);
    });

    [Fact]
    public Task Hundreds_of_dropped_files_all_arrive() => browser.RunAsync(async world =>
    {
        await world.DropAsync([.. Enumerable.Range(0, 200).Select(i => ($"note-{i}.txt", $"Sentence number {i}"))]);
        await Expect(world.Page.Locator(".indexed summary")).ToHaveTextAsync("200 files, 200 passages");
        Assert.Equal(200, world.Library.Sources.Single().Files.Select(f => f.Path).Distinct().Count());
    });

    [Fact]
    public Task A_chosen_folder_keeps_its_paths_and_leaves_out_hidden_files() => browser.RunAsync(async world =>
    {
        var folder = new TemporaryFolder();
        var notes = Directory.CreateDirectory(Path.Combine(folder.Path, "notes", "deep")).FullName;
        await File.WriteAllTextAsync(Path.Combine(notes, "a.txt"), "Something deep");
        await File.WriteAllTextAsync(Path.Combine(notes, ".hidden"), "Nothing for others");
        await world.Page.SetInputFilesAsync("#folder", Path.Combine(folder.Path, "notes"));
        await Expect(world.Page.Locator(".files li")).ToHaveTextAsync("notes/deep/a.txt1");
        folder.Delete();
    });

    [Fact]
    public Task The_buttons_open_the_dialogs_and_chosen_files_are_read() => browser.RunAsync(async world =>
    {
        await world.Page.RunAndWaitForFileChooserAsync(() => world.Page.GetByText("Add your files").ClickAsync());
        var chooser = await world.Page.RunAndWaitForFileChooserAsync(() => world.Page.GetByText("Choose files").ClickAsync());
        Assert.True(chooser.IsMultiple);
        await chooser.SetFilesAsync(new FilePayload { Name = "a.txt", MimeType = "text/plain", Buffer = "One sentence"u8.ToArray() });
        await Expect(world.Page.Locator(".files li")).ToHaveTextAsync("a.txt1");
        await Expect(world.Page.Locator("#notices")).ToBeEmptyAsync();
        var exact = new PageGetByTextOptions { Exact = true };
        await world.Page.RunAndWaitForFileChooserAsync(() => world.Page.GetByText("or a folder", exact).ClickAsync());
    });

    [Fact]
    public Task Progress_is_shown_while_files_are_read_and_reading_can_be_stopped()
    {
        var reading = new TaskCompletionSource();
        return browser.RunAsync(
            async world =>
            {
                await world.DropAsync(("a.txt", "One"), ("b.txt", "Two"));
                await Expect(world.Page.Locator("#jobs .now")).ToHaveTextAsync(["1 of 2 passages · 1 s left · b.txt"]);
                await Expect(world.Page.Locator("#jobs li")).ToContainTextAsync(["Reading 2 files"]);
                await world.Page.GetByText("Stop", new PageGetByTextOptions { Exact = true }).ClickAsync();
                await Expect(world.Page.Locator("#jobs li")).ToHaveCountAsync(0);
                Assert.Empty(world.Library.Sources);
            },
            world => world.Library.Reading = reading.Task);
    }

    [Fact]
    public Task Drop_has_one_row_even_if_its_job_is_announced_before_the_upload_is_acknowledged() => browser.RunAsync(
        async world =>
        {
            // Requests reach the server, but the reply to the one that starts the job is withheld.
            await world.Page.EvaluateAsync(
                """
                () => {
                  const send = fetch;
                  window.fetch = (path, options) => send(path, options).then(r => path.endsWith('/read') ? new Promise(() => {}) : r);
                }
                """);
            await world.DropAsync(("a.txt", "One"), ("b.txt", "Two"));
            await Expect(world.Page.Locator("#jobs strong")).ToHaveTextAsync(["Reading 2 files"]);
            Assert.Equal(1, await world.Page.Locator("#jobs li").CountAsync());
        },
        world => world.Library.Reading = new TaskCompletionSource().Task);

    [Fact]
    public Task Failed_job_shows_its_error_until_it_is_dismissed() => browser.RunAsync(
        async world =>
        {
            await world.DropAsync(("a.txt", "One"));
            await Expect(world.Page.Locator("#jobs .bad")).ToHaveTextAsync("The disk is full.");
            await world.Page.Locator("#jobs").GetByText("Dismiss").ClickAsync();
            await Expect(world.Page.Locator("#jobs li")).ToHaveCountAsync(0);
        },
        world => world.Library.Reading = Task.FromException(new IOException("The disk is full.")));

    [Fact]
    public Task Oversized_file_is_reported_by_name_and_the_others_are_indexed() => browser.RunAsync(async world =>
    {
        await world.DropAsync(("film.txt", new string('x', PageWorld.FileBytesMax + 1)), ("a.txt", "One"));
        await Expect(world.Page.Locator("#notices")).ToContainTextAsync("Skipped: film.txt: larger than 1 MB.");
        await Expect(world.Page.Locator(".files li")).ToHaveTextAsync("a.txt1");
        await world.Page.Locator("#notices").GetByText("Dismiss").ClickAsync();
        await Expect(world.Page.Locator("#notices")).ToBeEmptyAsync();
    });

    [Fact]
    public Task Only_ticked_sources_are_searched() => browser.RunAsync(
        async world =>
        {
            await world.Page.GetByLabel("manuals", new PageGetByLabelOptions { Exact = true }).UncheckAsync();
            await Expect(world.Page.Locator(".source.off")).ToHaveCountAsync(1);
            await world.AskAndWaitAsync("What about the group?");
            await Expect(world.Page.Locator(".turn")).ToContainTextAsync("The ticked sources contain no close match");
            await world.Page.GetByLabel("manuals", new PageGetByLabelOptions { Exact = true }).CheckAsync();
            await Expect(world.Page.Locator(".source.off")).ToHaveCountAsync(0);
            await world.AskAsync("What about the group?");
            await Expect(world.Page.Locator(".turn").Last).ToContainTextAsync("Clean the group weekly.");
        },
        world => world.Library.Add("m", "manuals", "/home/me/manuals", ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task Source_is_removed_only_after_confirmation() => browser.RunAsync(
        async world =>
        {
            var remove = world.Page.GetByRole(AriaRole.Button, new PageGetByRoleOptions { Name = "Remove manuals" });
            await remove.ClickAsync();
            await Expect(remove).ToHaveTextAsync("Really remove?");
            await world.Page.Locator("#question").FocusAsync();
            await Expect(remove).ToHaveTextAsync("Remove");
            Assert.Single(world.Library.Sources);
            await remove.ClickAsync();
            await remove.ClickAsync();
            await Expect(world.Page.Locator(".source.removed .remove")).ToHaveTextAsync("Undo");
            Assert.Empty(world.Library.Sources);
        },
        world => world.Library.Add("m", "manuals", null, ("manual.md", PageWorld.Manual)));

    [Fact]
    public Task Long_file_list_starts_collapsed_and_keeps_the_focus_when_the_sources_change() => browser.RunAsync(async world =>
    {
        world.Library.Add("m", "manuals", null);
        await Expect(world.Page.Locator(".indexed summary")).ToHaveTextAsync("nothing read yet");
        var files = Enumerable.Range(0, 40).Select(i => ($"{i}.txt", "One sentence")).ToArray();
        world.Library.Add("m", "manuals", null, files);
        await Expect(world.Page.Locator(".indexed summary")).ToHaveTextAsync("40 files, 40 passages");
        await Expect(world.Page.Locator(".indexed")).Not.ToHaveAttributeAsync("open", "");
        await world.Page.Locator(".indexed summary").ClickAsync();
        await world.Page.Locator(".files li button").First.FocusAsync();
        world.Library.Add("other", "others", null, ("a.txt", "One sentence"));
        await Expect(world.Page.Locator(".source")).ToHaveCountAsync(2);
        await Expect(world.Page.Locator(".files li button").First).ToBeFocusedAsync();
    });

    [Fact]
    public Task Local_folder_is_indexed_in_place_although_its_path_is_in_quotation_marks() => browser.RunAsync(async world =>
    {
        var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(Path.Combine(folder.Path, "a.txt"), "One sentence");
        await world.Page.GetByText("Keep a folder in sync").ClickAsync();
        await world.Page.FillAsync("#path", $"\"{folder.Path}\" ");
        await world.Page.ClickAsync("#path-form button");
        await Expect(world.Page.Locator(".source .folder")).ToHaveTextAsync(folder.Path);
        await Expect(world.Page.Locator("#path")).ToHaveValueAsync("");
        folder.Delete();
    });
}
