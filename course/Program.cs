using MiniMilvus.Course;
using MiniMilvus.Course.Checking;
using MiniMilvus.Course.Real;
using MiniMilvus.Course.Recall;

const string Usage = """
    Usage: dotnet run -c Release --project course -- COMMAND

      check N|all    check your code for chapters 1 to N, or for all of them
        --solution   check the reference solution instead
        --start K    use the solution for the chapters before K; your files are not changed
        --seed S     run only this seed of chapter N, and save its replay (0 is the chapter's opening story)
        --seeds A-B  also run the seeds from A to B in each chapter, such as a private range for grading
        --json       print the results as JSON
        --out DIR    where replays are saved (default course/out)
      recall         plot the recall of your chapter 9 against its cost, beside the reference; takes --solution and --out
      run DIR        run your database on a real disk; also takes --solution and --start K
        --log KIND   file (needs chapters 1 to 4), disk (1 to 6, the default), bucket or quorum
      hunt [N]       list the bug hunts in the real engine, or start one
      book           build the course and the manual as a website, and serve it on this machine
        --port N     the port to serve it on (default: any free port)
        --output DIR write the website to DIR instead
        --student    omit the answers, the solution's source and the bug hunts
      export DIR     write a standalone student copy, without the solution's source or the answers

    Exit codes: 0 passed, 1 failed, 2 usage error. Start with course/README.md.
    """;

try
{
    switch (args)
    {
        case ["check", .. var rest]:
            var report = Console.Out;
            Console.SetOut(rest.Contains("--json") ? TextWriter.Null : report); // The learner's debug output must not corrupt the JSON.
            return CheckCommand.Run(new Arguments(rest, CheckCommand.Options), Parts.Starter, report);
        case ["recall", .. var rest]:
            return RecallCommand.Run(Arguments.OnlyOptions(rest, RecallCommand.Options), Parts.Starter, Console.Out);
        case ["run", .. var rest]:
            return RunCommand.Run(new Arguments(rest, "--solution", "--start", "--log"), Console.In, Console.Out);
#if STUDENT_COPY
        case ["hunt" or "book" or "export", ..]:
            throw new UsageException($"{args[0]} needs the full repository; this is a student copy");
#else
        case ["hunt", .. var rest]:
            return MiniMilvus.Course.Hunts.HuntCommand.Run(rest, Console.Out);
        case ["book", .. var rest]:
            return MiniMilvus.Course.Publishing.PublishCommands.Book(rest, Console.Out);
        case ["export", .. var rest]:
            return MiniMilvus.Course.Publishing.PublishCommands.Export(new Arguments(rest), Console.Out);
#endif
        case ["--help" or "-h" or "help"]:
            Console.WriteLine(Usage);
            return 0;
        default:
            var found = args.Length == 0 ? "nothing" : $"'{args[0]}'";
            throw new UsageException($"expected check, recall, run, hunt, book or export, found {found}");
    }
}
catch (UsageException e)
{
    Console.Error.WriteLine($"course: {e.Message}\n\n{Usage}");
    return 2;
}
