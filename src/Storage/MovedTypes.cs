using System.Runtime.CompilerServices;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;

// These types were released in this assembly. They now live in Core and Testing.
[assembly: TypeForwardedTo(typeof(Crc32C))]
[assembly: TypeForwardedTo(typeof(IDisk))]
[assembly: TypeForwardedTo(typeof(IDiskFile))]
[assembly: TypeForwardedTo(typeof(DiskOpenMode))]
[assembly: TypeForwardedTo(typeof(DiskErrors))]
[assembly: TypeForwardedTo(typeof(FileView))]
[assembly: TypeForwardedTo(typeof(SimulatedDisk))]
[assembly: TypeForwardedTo(typeof(DiskFault))]
[assembly: TypeForwardedTo(typeof(DiskStep))]
[assembly: TypeForwardedTo(typeof(DiskStepKind))]
[assembly: TypeForwardedTo(typeof(PowerCutException))]
