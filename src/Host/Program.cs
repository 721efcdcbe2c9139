using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Cli;

if (args is [] or ["run", ..] or [['-', ..], ..])
{
    Gen0Size.Enlarge(); // The other verbs end soon.
    WarmUp.BeginWithCatalog();
}

return await CommandLine.RunAsync(args);
